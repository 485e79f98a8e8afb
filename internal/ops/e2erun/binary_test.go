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
	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/node-image/build"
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

func TestOnlyAnUnnamedSuiteFallsBack(t *testing.T) {
	const unavailable, known = "v1.37.50", "v1.37.3"
	makeSuite := func(_ context.Context, spec build.SuiteSpec, _ build.Options) (build.Suite, error) {
		if spec.Kubernetes == unavailable {
			return build.Suite{}, download.ErrUnavailable
		}
		return build.Suite{Kubernetes: spec.Kubernetes}, nil
	}
	runs, _ := newRunner(t)
	r := runs.newRun(Options{})
	r.version = unavailable

	if got, err := r.buildSuite(t.Context(), makeSuite, "linux", build.Options{}); err != nil || got.Kubernetes != known {
		t.Errorf("without --test-binary: got the suite of %q and error %v, want that of %s", got.Kubernetes, err, known)
	}
	r.opt.TestBinary.Version = unavailable
	if got, err := r.buildSuite(t.Context(), makeSuite, "linux", build.Options{}); !errors.Is(err, download.ErrUnavailable) {
		t.Errorf("with --test-binary: got the suite of %q and error %v, want an unavailable suite", got.Kubernetes, err)
	}
}
