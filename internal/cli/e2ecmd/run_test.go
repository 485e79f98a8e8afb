package e2ecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

func TestRerunCommandUsesAbsolutePaths(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ args, want []string }{
		{
			[]string{"--create", "--control-planes", "3", "--kubernetes-version", "v1.35.4", "--focus", "Pods", "--report-dir", "r", "--clusters", "2", "--suite", "sig-node"},
			[]string{"kluster", "e2e", "run", "--control-planes", "3", "--create", "--kubernetes-version", "v1.35.4", "--suite", "sig-node"},
		},
		{
			[]string{"specs", "--kubeconfig", "conf", "--procs", "2"},
			[]string{"kluster", "e2e", "run", filepath.Join(dir, "specs"), "--kubeconfig", filepath.Join(dir, "conf")},
		},
	} {
		var got []string
		cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o.Command; return nil })
		cmd.SetArgs(test.args)
		if err := cmd.Execute(); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%q gives %q", test.args, got)
		}
	}
}

func TestAContextIsLookedUpInKubectlsFiles(t *testing.T) {
	list := strings.Join([]string{absolute("main"), absolute("staging")}, string(filepath.ListSeparator))
	for _, test := range []struct {
		name           string
		args           []string
		wantKubeconfig string
	}{
		{name: "in $KUBECONFIG", args: []string{"--context", "staging"}, wantKubeconfig: list},
		{name: "in --kubeconfig", args: []string{"--context", "staging", "--kubeconfig", "own"}, wantKubeconfig: "own"},
		{name: "not with a kluster cluster", args: []string{"--context", "staging", "--create"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			a := quietApp()
			a.Deps.LookupEnv = func(name string) (string, bool) { return list, name == "KUBECONFIG" }
			var got string
			cmd := newE2ERunCmd(a, func(_ context.Context, _ *app, o *e2eRunOptions) error {
				got = o.Kubeconfig
				return nil
			})
			cmd.SetArgs(test.args)

			err := cmd.Execute()

			if got != test.wantKubeconfig || (err != nil) != (test.wantKubeconfig == "") {
				t.Errorf("got the kubeconfig %q and error %v, want %q", got, err, test.wantKubeconfig)
			}
		})
	}
}

func TestASuiteOfOneNodeHasACluster(t *testing.T) {
	var got *e2eRunOptions
	cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
	cmd.SetArgs([]string{"--suite", "cri", "--runtime", "cri-o"})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	if !got.create || got.flags.Workers == nil || *got.flags.Workers != 0 || got.flags.Runtime != "cri-o" {
		t.Errorf("%+v", got.flags)
	}
}

// TestTheUpgradeHasACluster checks that the upgrade suite either creates a cluster at the previous
// minor version or uses the cluster in --cluster.
func TestTheUpgradeHasACluster(t *testing.T) {
	run := func(args ...string) (got *e2eRunOptions, err error) {
		cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
		cmd.SetArgs(append([]string{"--suite", "upgrade"}, args...))
		return got, cmd.Execute()
	}
	made, err := run("--workers", "2")
	if err != nil || !made.create || *made.flags.ControlPlanes != 3 || *made.flags.Workers != 2 {
		t.Fatalf("%+v, %v", made, err)
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	versions := catalog.Versions()
	i := slices.IndexFunc(versions, func(v string) bool { return semver.Compare(v, semver.MajorMinor(versions[0])) < 0 })
	if want := semver.MajorMinor(versions[i]); made.flags.KubernetesVersion != want {
		t.Errorf("it begins with %s, and %s is the one before the default", made.flags.KubernetesVersion, want)
	}
	if taken, err := run("--cluster", "c"); err != nil || taken.create || taken.Cluster != "c" {
		t.Errorf("%+v, %v", taken, err)
	}
	if _, err := run("--kubeconfig", "c"); failure.Code(err) != failure.CodeUsage {
		t.Errorf("another's cluster: %v", err)
	}
}

// quietApp returns an app that discards its output.
func quietApp() *app {
	return &app{command.NewApp(command.Streams{Out: io.Discard, Err: io.Discard}, command.Deps{})}
}

// TestKubeconfigWithoutEngine checks the error for running a Kubernetes suite with --kubeconfig
// when no container engine is available.
func TestKubeconfigWithoutEngine(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"gitVersion": "v1.36.3"}`)
	}))
	defer server.Close()
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Sprintf("clusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n", server.URL)
	if err := os.WriteFile(kubeconfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	noEngine := errors.New("cannot connect to Docker")
	a := &app{command.NewApp(command.Streams{Out: io.Discard, Err: io.Discard}, command.Deps{
		Connect:   func(context.Context, string) (provider.Provider, error) { return nil, noEngine },
		CacheDir:  func() (string, error) { return t.TempDir(), nil },
		LookupEnv: func(string) (string, bool) { return "", false },
	})}
	cmd := newE2ERunCmd(a, runE2E)
	cmd.SetArgs([]string{"--kubeconfig", kubeconfig, "--dry-run"})
	if err := cmd.ExecuteContext(t.Context()); !errors.Is(err, noEngine) {
		t.Errorf("got %v, want the connection error", err)
	}
}
