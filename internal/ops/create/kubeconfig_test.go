package create

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// withEntry adds the named cluster to the kubeconfig at path.
func withEntry(t *testing.T, path, name string) {
	t.Helper()
	conf, err := kubeconfig.Render(kubeconfig.Entry{Name: naming.Kluster.Context(name), Server: "https://127.0.0.1:1"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kubeconfig.Merge(t.Context(), path, conf); err != nil {
		t.Fatal(err)
	}
}

func holdsEntry(t *testing.T, path, name string) bool {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Contains(string(data), naming.Kluster.Context(name))
}

// madeWith creates a node whose labels record path as the cluster's kubeconfig file.
func madeWith(t *testing.T, p *providertest.Provider, name, path string) {
	t.Helper()
	label, err := cluster.Facts{Kubeconfig: path}.Label()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.CreateNode(t.Context(), provider.NodeSpec{
		Name: naming.Kluster.LoadBalancer(name), Image: clustertest.Image,
		Labels: map[string]string{nodespec.LabelCluster: name, nodespec.LabelSpec: label},
	}); err != nil {
		t.Fatal(err)
	}
}

func TestDeleteRemovesTheEntryWhereverItIs(t *testing.T) {
	home := t.TempDir()
	usual, recorded, explicit := filepath.Join(home, ".kube", "config"), filepath.Join(home, "told"), filepath.Join(home, "explicit")
	t.Setenv("HOME", home)
	t.Setenv("KUBECONFIG", "")
	for name, tt := range map[string]struct {
		explicit string
		kept     []string
	}{
		"by name":           {"", []string{explicit}},
		"with --kubeconfig": {explicit, []string{usual}},
	} {
		t.Run(name, func(t *testing.T) {
			p := clustertest.Engine(t)
			madeWith(t, p, "c", recorded)
			for _, path := range []string{usual, recorded, explicit} {
				withEntry(t, path, "c")
				withEntry(t, path, "other")
			}
			if _, err := cleanup.Delete(t.Context(), clustertest.Env(t, p), "c", tt.explicit); err != nil {
				t.Fatal(err)
			}
			var kept []string
			for _, path := range []string{usual, recorded, explicit} {
				if holdsEntry(t, path, "c") {
					kept = append(kept, path)
				}
				if !holdsEntry(t, path, "other") {
					t.Errorf("%s lost another cluster's entry", path)
				}
			}
			if diff := cmp.Diff(tt.kept, kept); diff != "" {
				t.Errorf("files that keep the entry (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDeleteDoesNotBringAKubeconfigBack(t *testing.T) {
	p := clustertest.Engine(t)
	dir := filepath.Join(t.TempDir(), "gone")
	t.Setenv("HOME", dir)
	t.Setenv("KUBECONFIG", "")
	madeWith(t, p, "c", filepath.Join(dir, "config"))
	if existed, err := cleanup.Delete(t.Context(), clustertest.Env(t, p), "c", ""); err != nil || !existed {
		t.Errorf("existed %v, %v", existed, err)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory is back: %v", err)
	}
}

func TestDeleteWithoutAHome(t *testing.T) {
	p := clustertest.Engine(t)
	recorded := filepath.Join(t.TempDir(), "config")
	t.Setenv("HOME", "")
	t.Setenv("KUBECONFIG", "")
	withEntry(t, recorded, "c")
	madeWith(t, p, "c", recorded)
	if _, err := cleanup.Delete(t.Context(), clustertest.Env(t, p), "c", ""); err != nil {
		t.Error(err)
	}
	if holdsEntry(t, recorded, "c") || len(clustertest.Leftovers(t, p, "c")) > 0 {
		t.Error("something is left")
	}
}

// A failed Delete must still remove the kubeconfig entry. A retry might find no node whose labels
// name the kubeconfig file.
func TestDeleteThatFailsRemovesTheEntry(t *testing.T) {
	p := clustertest.Engine(t)
	recorded := filepath.Join(t.TempDir(), "config")
	withEntry(t, recorded, "c")
	madeWith(t, p, "c", recorded)
	broken := errors.New("broken")
	p.Fail = func(op, _ string) error {
		if op == "Remove" {
			return broken
		}
		return nil
	}
	if _, err := cleanup.Delete(t.Context(), clustertest.Env(t, p), "c", recorded); !errors.Is(err, broken) {
		t.Errorf("err = %v", err)
	}
	if holdsEntry(t, recorded, "c") {
		t.Error("the entry is left")
	}
}

func TestCreateRecordsItsKubeconfig(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 2)
	opt.Retain = true
	t.Chdir(filepath.Dir(opt.Kubeconfig))
	want := opt.Kubeconfig
	opt.Kubeconfig = filepath.Base(want)
	if _, err := Run(t.Context(), clustertest.Env(t, p), opt); err == nil {
		t.Fatal("created on a fake engine")
	}
	nodes, err := p.Nodes(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
	if err != nil || len(nodes) != 3 {
		t.Fatalf("nodes %v, %v", nodes, err)
	}
	for _, n := range nodes {
		if f, err := cluster.FactsOf([]cluster.Node{{Node: n}}); err != nil || f.Kubeconfig != want {
			t.Errorf("%s: kubeconfig %q, %v; want %q", n.Name, f.Kubeconfig, err, want)
		}
	}
}

func TestRollbackKeepsForeignEntry(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 1)
	withEntry(t, opt.Kubeconfig, "c")
	if _, err := Run(t.Context(), clustertest.Env(t, p), opt); err == nil {
		t.Fatal("created on a fake engine")
	}
	if !holdsEntry(t, opt.Kubeconfig, "c") {
		t.Error("the entry is gone")
	}
}

func TestRollbackRemovesItsEntry(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 1)
	withEntry(t, opt.Kubeconfig, "c")
	c := creating(clustertest.Env(t, p), opt.Config)
	c.batch.ID, c.undo.kubeconfig = "x", opt.Kubeconfig
	if err := c.rollback(t.Context()); err != nil {
		t.Error(err)
	}
	if holdsEntry(t, opt.Kubeconfig, "c") {
		t.Error("the entry is left")
	}
}

func TestCreateFindsABadKubeconfigFirst(t *testing.T) {
	broken := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(broken, []byte("clusters: ["), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", "")
	t.Setenv("KUBECONFIG", "")
	for name, path := range map[string]string{"a directory": t.TempDir(), "broken": broken, "no home": ""} {
		t.Run(name, func(t *testing.T) {
			p := clustertest.Engine(t)
			p.Fail = func(op, name string) error {
				if op == "CreateNode" || op == "CreateNetwork" {
					t.Errorf("%s %s was called", op, name)
				}
				return nil
			}
			opt := wanted(t, "c", 1)
			opt.Kubeconfig = path
			_, err := Run(t.Context(), clustertest.Env(t, p), opt)
			if failure.Code(err) != failure.CodeUsage || !strings.HasPrefix(err.Error(), "running preflight checks: ") || !strings.Contains(err.Error(), path) {
				t.Errorf("err = %v", err)
			}
		})
	}
}
