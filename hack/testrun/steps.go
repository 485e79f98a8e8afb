package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/term"
)

// timeout limits one suite, with what it compiles. The whole crash matrix takes about 20 hours.
func (p plan) timeout() string {
	if p.matrix != "" {
		return "48h"
	}
	return "3h"
}

// step is one command of a run.
type step struct {
	name    string
	command []string
	env     []string
	dir     string
	// events is the file in which the command records its tests, in the format of "go test -json".
	// specEvents is the same for Ginkgo specs.
	events, specEvents string
}

// paths holds the absolute paths that steps use.
type paths struct {
	bin, results, pool string
}

func (at paths) kluster() string { return filepath.Join(at.bin, "kluster") }

// raceEnv turns off the race detector's one-second sleep at exit, because the tests start hundreds of
// processes.
var raceEnv = []string{"CGO_ENABLED=1", "GORACE=atexit_sleep_ms=0"}

// setupSteps returns the steps that install and start what the suites need.
func (p plan) setupSteps(at paths) []step {
	steps := []step{{name: "test tools", command: []string{"hack/test-tools.sh"}}}
	if !slices.ContainsFunc(p.suites, suite.needsDocker) {
		return steps
	}
	tools := []string{"hack/need.sh", "docker=docker-cli|docker.io"}
	if p.level != gate {
		for _, s := range p.suites {
			tools = append(tools, s.tools...)
		}
	}
	return append(steps,
		step{name: "Docker", command: []string{"hack/engine.sh"}},
		step{name: "suite tools", command: tools},
		step{name: "node image", command: []string{at.kluster(), "build", "node-image"}},
	)
}

func (p plan) stepsOf(ctx context.Context, s suite, at paths) ([]step, error) {
	switch {
	case s.name == lint:
		target := "lint-source"
		if p.isThorough {
			target = "lint"
		}
		return []step{{name: lint, command: []string{"make", "--no-print-directory", target}}}, nil
	case s.name == unit:
		return p.unitSteps(ctx, at)
	case s.hasSpecs():
		return []step{p.specStep(s, at)}, nil
	default:
		return []step{p.packageStep(s, at)}, nil
	}
}

func (p plan) unitSteps(ctx context.Context, at paths) ([]step, error) {
	args, err := unitPackages(ctx)
	if err != nil {
		return nil, err
	}
	if p.reportsCoverage {
		args = append(args, "-coverprofile="+filepath.Join(at.results, coverageFile))
	}
	klustertest := p.unitStep("unit-klustertest", at, []string{"./..."})
	klustertest.dir = klustertestModule
	return []step{p.unitStep(unit, at, args), klustertest}, nil
}

func (p plan) unitStep(name string, at paths, packages []string) step {
	s := gotestsum(name, at, "--format=pkgname")
	// A unit test that uses Docker or upstream's servers must fail on every host.
	s.env = []string{"DOCKER_HOST=unix:///unit-tests-have-no-docker", "KLUSTER_UPSTREAM=off", "KLUSTER_PINS=", "KLUSTER_INTEGRATION="}
	// The tests have small heaps and allocate much, so collecting less often saves a fifth of their CPU time.
	s.env = append(s.env, "GOGC=400", "GOMEMLIMIT=1GiB")
	if p.isThorough {
		s.command = append(s.command, "-race")
		s.env = append(s.env, raceEnv...)
	}
	// Some tests wait for real servers or the kernel, so one package per CPU would leave CPUs idle.
	parallel := fmt.Sprintf("-p=%d", runtime.GOMAXPROCS(0)+2)
	s.command = slices.Concat(s.command, []string{"-timeout=15m", parallel}, packages, p.testFlags)
	return s
}

func (p plan) packageStep(s suite, at paths) step {
	st := gotestsum(s.name, at, "--format=testname")
	st.dir = s.module
	if p.isThorough && s.module == "" { // the other modules only run the kluster binary
		st.command = append(st.command, "-race")
		st.env = raceEnv
	}
	flags := []string{"-tags=integration", "-count=1", "-timeout=" + p.timeout()}
	st.command = slices.Concat(st.command, flags, s.packages, p.testFlags)
	return s.withEnvironment(st, at)
}

func (p plan) specStep(s suite, at paths) step {
	// Ginkgo prints its own failures, so the summary need not repeat them.
	st := gotestsum(s.name, at, "--format=standard-verbose", "--hide-summary=output")
	st.specEvents = filepath.Join(at.results, s.name+".specs.json")
	// Ginkgo's timeout replaces Go's, because it lets the specs clean up.
	st.command = append(st.command, "-count=1", "-timeout=0", "./"+s.specDir(),
		"-ginkgo.timeout="+p.timeout(),
		"-ginkgo.fail-on-pending",
		"-ginkgo.label-filter="+p.labelFilter(s),
		"-ginkgo.gojson-report="+st.specEvents,
	)
	if !term.IsTerminal(int(os.Stdout.Fd())) {
		st.command = append(st.command, "-ginkgo.no-color")
	}
	isWholeLevel := p.level != nil && !p.isFiltered()
	if isWholeLevel || len(p.suites) == 1 {
		st.command = append(st.command, "-ginkgo.fail-on-empty")
	}
	if p.verbose {
		st.command = append(st.command, "-ginkgo.v", "-ginkgo.silence-skips")
	}
	st.command = append(st.command, p.testFlags...)
	st.env = []string{"KLUSTER_INTEGRATION=1", "KLUSTER_TEST_POOL=" + at.pool}
	st.env = append(st.env, fmt.Sprint("KLUSTER_TEST_SEED=", p.seed), "KLUSTER_TEST_MATRIX="+p.matrix)
	if p.enforceLimits {
		st.env = append(st.env, "KLUSTER_TEST_LIMITS=1")
	}
	return s.withEnvironment(st, at)
}

func (s suite) withEnvironment(st step, at paths) step {
	st.env = slices.Concat(st.env, []string{"KLUSTER_BIN=" + at.kluster()})
	if s.wrapper != "" {
		st.command = slices.Concat([]string{s.wrapper}, st.command)
	}
	return st
}

// gotestsum returns a step whose command still lacks the arguments of "go test".
func gotestsum(name string, at paths, flags ...string) step {
	events := filepath.Join(at.results, name+".json")
	command := []string{filepath.Join(at.bin, "gotestsum"), "--jsonfile=" + events}
	return step{name: name, events: events, command: slices.Concat(command, flags, []string{"--"})}
}
