package main

import (
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"
)

// plan says what to run.
type plan struct {
	suites []suite
	selection
	// target is the make command that runs a named suite in the same way.
	target string
	// levelLabels is the command's own Ginkgo label filter.
	levelLabels string

	// level is nil unless the plan runs a level, or a part of one.
	level   *level
	isShard bool
	stored  minutesTable

	// isThorough adds what compiles the source again: the race detector, and other operating systems.
	isThorough      bool
	reportsCoverage bool
	// enforceLimits fails the specs that exceed a time limit.
	enforceLimits bool
	// verbose prints each spec as it runs.
	verbose bool
}

// selection is what the user has chosen within the suites.
type selection struct {
	labels string
	seed   uint64
	matrix string
	engine string
	// testFlags is passed to each test binary.
	testFlags []string
}

func (s selection) isFiltered() bool { return s.labels != "" || len(s.testFlags) > 0 }

func unitPlan() plan { return plan{suites: []suite{{name: unit}}, target: "unit"} }

func suitePlan(names string) (plan, error) {
	selected, err := named(splitNames(names)...)
	if err != nil {
		return plan{}, err
	}
	if len(selected) == 0 {
		return plan{}, fmt.Errorf("no suite is named; set NAME to one or more of: %s", choices())
	}
	return plan{suites: selected, target: "suite", isThorough: true, verbose: true}, nil
}

func limitsPlan(names string) (plan, error) {
	selected, err := named(splitNames(names)...)
	if err != nil {
		return plan{}, err
	}
	if len(selected) == 0 {
		selected = suites
	}
	timed, err := withLabel(selected, "Timed")
	if err != nil {
		return plan{}, err
	}
	if len(timed) == 0 {
		return plan{}, fmt.Errorf("no spec in %s has a time limit", names)
	}
	return plan{suites: timed, target: "bench BENCH=limits", levelLabels: "timed", enforceLimits: true, verbose: true}, nil
}

func splitNames(names string) []string {
	return strings.Fields(strings.ReplaceAll(names, ",", " "))
}

// labelFilter selects a suite's specs. Benchmarks run only if the user gives a filter.
func (p plan) labelFilter(s suite) string {
	var terms []string
	for _, term := range []string{p.levelLabels, p.labels} {
		if term != "" {
			terms = append(terms, "("+term+")")
		}
	}
	if len(terms) == 0 {
		terms = append(terms, "!bench")
	}
	if s.labels != "" {
		terms = append(terms, s.labels)
	}
	return strings.Join(terms, " && ")
}

// repeatCommand returns the command that runs one suite of the plan again, with the same cases.
func (p plan) repeatCommand(s suite) string {
	command := fmt.Sprintf("make %s NAME=%s SEED=%d", p.target, s.name, p.seed)
	if p.matrix != "" {
		command += " MATRIX=" + p.matrix
	}
	if p.engine != "" {
		command += " ENGINE=" + p.engine
	}
	if p.labels != "" {
		command += " LABELS=" + shellescape.Quote(p.labels)
	}
	if len(p.testFlags) > 0 {
		command += " ARGS=" + shellescape.Quote(shellescape.QuoteCommand(p.testFlags))
	}
	return command
}
