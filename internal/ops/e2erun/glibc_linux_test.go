//go:build integration

package e2erun

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/node-image/build"
)

// needsLoader returns a binary whose dynamic loader does not exist.
func needsLoader(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	source := "package main\n\n//go:cgo_import_dynamic _ _ \"libc.so.6\"\n\nfunc main() {}\n"
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := goRun(t.Context(), dir, "build", "-o", "e2e.test", "-ldflags=-I /nowhere/ld.so", "main.go"); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "e2e.test")
}

func TestABinaryWithoutItsLoaderStartsThroughGlibc(t *testing.T) {
	binary := needsLoader(t)
	echo := func() (build.Glibc, error) { return build.Glibc{Loader: "echo", LibraryPath: "/a b:/c"}, nil }
	script, err := runnable(binary, t.TempDir(), echo)
	if err != nil {
		t.Fatal(err)
	}
	got, err := exec.CommandContext(t.Context(), script, "--v").Output()
	if want := "--library-path /a b:/c " + binary + " --v\n"; err != nil || string(got) != want {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
	if name := filepath.Base(script); name != "e2e.test" {
		t.Errorf("got name %s, want e2e.test, because Ginkgo runs only such files", name)
	}
}

func TestUnavailableGlibcIsNamed(t *testing.T) {
	offline := func() (build.Glibc, error) { return build.Glibc{}, errors.New("offline") }
	_, err := runnable(needsLoader(t), t.TempDir(), offline)
	if want := "e2e.test needs glibc, but the host has no /nowhere/ld.so"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
	if got, err := runnable("/bin/sh", t.TempDir(), offline); got != "/bin/sh" || err != nil {
		t.Errorf("a binary that the host can run: got %q (%v), want itself", got, err)
	}
}
