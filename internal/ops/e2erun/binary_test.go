package e2erun

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// TestGoEndsWithItsChildren checks that canceling the go command also kills its child processes.
// Otherwise compilers would keep running for minutes.
func TestGoEndsWithItsChildren(t *testing.T) {
	bin, dir := t.TempDir(), t.TempDir()
	script := "#!/bin/sh\nsleep 60 & echo $! >pid.tmp; mv pid.tmp pid; wait\n"
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	ctx, cancel := context.WithCancelCause(t.Context())
	enough := errors.New("enough")
	go func() {
		if await(t.Context(), filepath.Join(dir, "pid")) {
			cancel(enough)
		}
	}()
	if err := goRun(ctx, dir, "test"); !errors.Is(err, enough) {
		t.Errorf("err %v", err)
	}
	data, err := os.ReadFile(filepath.Join(dir, "pid"))
	if err != nil {
		t.Fatal(err)
	}
	for stat := filepath.Join("/proc", strings.TrimSpace(string(data)), "stat"); ; {
		text, err := os.ReadFile(stat)
		if err != nil || strings.Contains(string(text), ") Z ") {
			return
		}
		if !wait.For(t.Context(), 10*time.Millisecond) {
			t.Fatal("its child lives")
		}
	}
}

// TestTheDryRunWritesNoReport checks that listing the specs does not use --report-dir. The
// resulting junit_01.xml would be mistaken for the certification result.
func TestTheDryRunWritesNoReport(t *testing.T) {
	r := &run{runner: &Runner{}, suite: plan.Suite{Program: plan.Stock}, opt: Options{Dir: "/report", Certification: &Certification{}}}
	p := binary{Program: runner.Program{Args: kubernetesArgs(r.drivers, "/parts")}}
	if slices.Contains(p.Args, "--report-dir=/report") {
		t.Errorf("planned with %q", p.Args)
	}
	if args := r.optionsOf(p).Args; !slices.Contains(args, "--report-dir=/report") {
		t.Errorf("run with %q", args)
	}
}
