package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"golang.org/x/term"
)

const defaultTimeout = "2h"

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
	if p.labels != "gate" {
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

func (p plan) testSteps(ctx context.Context, at paths) ([]step, error) {
	var steps []step
	for _, s := range p.suites {
		switch {
		case s.name == lint:
			target := "lint"
			if p.compileOnce {
				target = "lint-source"
			}
			steps = append(steps, step{name: lint, command: []string{"make", "--no-print-directory", target}})
		case s.name == unit:
			units, err := p.unitSteps(ctx, at)
			if err != nil {
				return nil, err
			}
			steps = append(steps, units...)
		case s.hasSpecs():
			steps = append(steps, p.specStep(s, at))
		default:
			steps = append(steps, p.packageStep(s, at))
		}
	}
	return steps, nil
}

func (p plan) unitSteps(ctx context.Context, at paths) ([]step, error) {
	concurrent, sequential, err := unitPackages(ctx)
	if err != nil {
		return nil, err
	}
	klustertest := p.unitStep("unit-klustertest", at, p.raceEverywhere, []string{"./..."})
	klustertest.dir = klustertestModule
	if p.compileOnce {
		return []step{p.unitStep("unit", at, false, append(sequential, concurrent...)), klustertest}, nil
	}
	if p.raceEverywhere {
		return []step{p.unitStep("unit-race", at, true, append(concurrent, sequential...)), klustertest}, nil
	}
	return []step{
		p.unitStep("unit", at, false, sequential),
		p.unitStep("unit-race", at, true, concurrent),
		p.unitStep("unit-race-sample", at, true, raceSample()),
		klustertest,
	}, nil
}

func (p plan) unitStep(name string, at paths, race bool, packages []string) step {
	s := gotestsum(name, at, "--format=pkgname")
	// A unit test that uses Docker or upstream's servers must fail on every host.
	s.env = []string{"DOCKER_HOST=unix:///unit-tests-have-no-docker", "KLUSTER_UPSTREAM=off", "KLUSTER_PINS="}
	// The tests have small heaps and allocate much, so collecting less often saves a fifth of their CPU time.
	s.env = append(s.env, "GOGC=400", "GOMEMLIMIT=1GiB")
	if race {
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
	if s.module == "" { // the other modules only run the kluster binary
		st.command = append(st.command, "-race")
		st.env = raceEnv
	}
	flags := []string{"-tags=integration", "-count=1", "-timeout=" + cmp.Or(s.timeout, defaultTimeout)}
	st.command = slices.Concat(st.command, flags, s.packages, p.testFlags)
	return s.withEnvironment(st, at)
}

func (p plan) specStep(s suite, at paths) step {
	// Ginkgo prints its own failures, so the summary need not repeat them.
	st := gotestsum(s.name, at, "--format=standard-verbose", "--hide-summary=output")
	st.specEvents = filepath.Join(at.results, s.name+".specs.json")
	// Ginkgo's timeout replaces Go's, because it lets the specs clean up.
	st.command = append(st.command, "-count=1", "-timeout=0", "./"+s.specDir(),
		"-ginkgo.timeout="+cmp.Or(s.timeout, defaultTimeout),
		"-ginkgo.fail-on-pending",
		"-ginkgo.label-filter="+p.labels,
		"-ginkgo.gojson-report="+st.specEvents,
	)
	if !term.IsTerminal(int(os.Stdout.Fd())) {
		st.command = append(st.command, "-ginkgo.no-color")
	}
	if p.verbose {
		st.command = append(st.command, "-ginkgo.v", "-ginkgo.silence-skips")
	}
	st.command = append(st.command, p.testFlags...)
	st.env = []string{"KLUSTER_INTEGRATION=1", "KLUSTER_TEST_POOL=" + at.pool}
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
