package cluster_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestOnly(t *testing.T) {
	p := clustertest.Engine(t)
	env := clustertest.Env(t, p)
	only := func(name string) (string, error) { return cluster.Only(t.Context(), env, name) }
	if _, err := only(""); failure.Code(err) != failure.CodeUsage {
		t.Errorf("without clusters: %v", err)
	}
	clustertest.Running(t, p, "a")
	if name, err := only(""); name != "a" || err != nil {
		t.Errorf("with one: %q, %v", name, err)
	}
	clustertest.Running(t, p, "b")
	// One kubeconfig file sets current-context, and another file defines that context.
	dir := t.TempDir()
	files := []string{filepath.Join(dir, "none"), filepath.Join(dir, "current"), filepath.Join(dir, "contexts")}
	t.Setenv("KUBECONFIG", strings.Join(files, string(os.PathListSeparator)))
	write := func(file, text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(files[2], "current-context: kluster-a\ncontexts:\n- name: kluster-b\n  context: {cluster: kluster-b}\n- name: far\n  context: {cluster: kluster-far}\n")
	for current, want := range map[string]string{"kluster-b": "b", "far": "", "gone": ""} {
		write(files[1], "current-context: "+current+"\n")
		if name, err := only(""); name != want || (err == nil) != (want != "") {
			t.Errorf("with the context %s of two: %q, %v", current, name, err)
		}
	}
	write(files[1], "current-context: gone\n")
	if name, err := only("b"); name != "b" || err != nil {
		t.Errorf("by name: %q, %v", name, err)
	}
	for _, name := range []string{"", "c"} {
		if _, err := only(name); failure.Code(err) != failure.CodeUsage || len(failure.Hints(err)) == 0 {
			t.Errorf("%q of two: %v", name, err)
		}
	}
}

func TestControlPlaneThatRuns(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "a")
	env := clustertest.Env(t, p)
	if name, err := cluster.ControlPlane(t.Context(), env, "a"); err != nil || name != "a-control-plane-1" {
		t.Errorf("got %q, %v", name, err)
	}
	if err := p.StopNode(t.Context(), "a-control-plane-1", 0); err != nil {
		t.Fatal(err)
	}
	if name, err := cluster.ControlPlane(t.Context(), env, "a"); err == nil {
		t.Errorf("got %q, which is stopped", name)
	}
}
