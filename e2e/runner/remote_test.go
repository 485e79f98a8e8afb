//go:build integration

package runner_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/runner"
)

// elsewhere is a runner.Remote with a directory and an environment that the runner does not know.
type elsewhere struct {
	dir string
	env []string
}

func (e elsewhere) Run(ctx context.Context, args []string, output io.Writer) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = e.dir
	cmd.Env = append(os.Environ(), e.env...)
	cmd.Stdout = output
	cmd.Stderr = output
	return cmd.Run()
}

func (elsewhere) Interrupt(context.Context) error { return nil }

func (e elsewhere) TakeFile(_ context.Context, name string) ([]byte, error) {
	defer os.Remove(filepath.Join(e.dir, name))
	return os.ReadFile(filepath.Join(e.dir, name))
}

func TestRemoteSuite(t *testing.T) {
	for _, procs := range []int{1, 3} {
		t.Run(fmt.Sprint(procs, " processes"), func(t *testing.T) {
			p := program(t)
			p.Remote = elsewhere{dir: t.TempDir(), env: p.Env}
			p.Env = nil
			o := options(t, p, "plain")
			o.Procs = procs

			r, err := runner.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(plain, outcome(r)); diff != "" {
				t.Errorf("outcome (-want +got):\n%s", diff)
			}
		})
	}
}
