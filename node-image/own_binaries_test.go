//go:build integration

package nodeimage

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"testing"
)

// TestOwnBinaries runs the tests of the kluster binaries that run in nodes. Each binary is tested
// in the module graph that builds it, because kluster itself does not depend on those modules. Go
// downloads any missing modules, as it does in an image build.
func TestOwnBinaries(t *testing.T) {
	c, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	tested := 0
	for _, g := range c.Graphs {
		for _, name := range g.Own {
			tests, err := filepath.Glob(filepath.Join("_own", name, "*_test.go"))
			if err != nil {
				t.Fatal(err)
			}
			if len(tests) == 0 {
				continue
			}
			tested++
			t.Run(name, func(t *testing.T) { runOwnTests(t, c, g, name) })
		}
	}
	if tested == 0 {
		t.Error("no kluster binary has tests")
	}
}

func runOwnTests(t *testing.T, c *Catalog, g Graph, name string) {
	t.Helper()
	dir := t.TempDir()
	modules := filepath.Join("..", "configs", "modules", g.PinName(c.VersionOf(g.Name, c.Kubernetes[0])))
	for from, to := range map[string]string{filepath.Join(modules, "mod"): "go.mod", filepath.Join(modules, "sum"): "go.sum"} {
		text, err := os.ReadFile(from)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, to), text, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(filepath.Join(dir, name), os.DirFS(path.Join("_own", name))); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-gcflags=all=-dwarf=false", "-mod=readonly", "./"+name) // same flags as in an image build
	cmd.Dir, cmd.Env = dir, GoEnv("CGO_ENABLED=0")
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
