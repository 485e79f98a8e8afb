//go:build integration

package runner_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/kluster-project/kluster/e2e/runner"
)

var built string // directory for the built binaries

func TestMain(m *testing.M) {
	if os.Getenv(helperEnv) != "" {
		helper()
	}
	dir, err := os.MkdirTemp("", "runner-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	built = dir
	code := m.Run()
	os.RemoveAll(dir)
	os.Exit(code)
}

// These functions build the tiny suite and the Ginkgo CLI once.
var (
	tinySuite = sync.OnceValues(func() (string, error) {
		path := filepath.Join(built, "tiny.test")
		return path, command("go", "test", "-c", "-o", path, "./testdata/suite")
	})
	ginkgoCLI = sync.OnceValues(func() (string, error) {
		path := filepath.Join(built, "ginkgo")
		return path, command("go", "build", "-o", path, "github.com/onsi/ginkgo/v2/ginkgo")
	})
)

func command(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil { //nolint:noctx // it is shared by tests
		return fmt.Errorf("%s %v: %w\n%s", name, args, err, out)
	}
	return nil
}

// program returns the tiny suite as a runner.Program.
func program(t *testing.T) runner.Program {
	t.Helper()
	path, err := tinySuite()
	if err != nil {
		t.Fatal(err)
	}
	cli, err := ginkgoCLI()
	if err != nil {
		t.Fatal(err)
	}
	return runner.Program{Path: path, Ginkgo: cli, Env: []string{"SUITE_DIR=" + t.TempDir()}}
}
