package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// plan says what to run.
type plan struct {
	suites []suite
	// labels is a Ginkgo label filter.
	labels string
	// raceEverywhere runs all unit tests with the race detector, not only those of concurrent code.
	raceEverywhere bool
	// compileOnce leaves out what compiles the source again: the race detector, and other operating systems.
	compileOnce bool
	// enforceLimits fails the specs that exceed a time limit.
	enforceLimits bool
	// verbose prints each spec as it runs.
	verbose bool
	// testFlags is passed to each test binary.
	testFlags []string
}

func unitPlan() (plan, error) {
	selected, err := named(unit)
	return plan{suites: selected, compileOnce: true}, err
}

func gatePlan() (plan, error) {
	always, err := named(lint, unit)
	if err != nil {
		return plan{}, err
	}
	labeled, err := withLabel(suites, "Gate")
	return plan{suites: append(always, labeled...), labels: "gate", compileOnce: true}, err
}

func allPlan() plan {
	return plan{suites: withoutByNameOnly(suites), labels: "!long", raceEverywhere: true}
}

func affectedPlan(changed []string) (plan, error) {
	names, err := affectedSuites(changed)
	if err != nil {
		return plan{}, err
	}
	affected, err := named(append(names, lint, unit)...)
	if err != nil {
		return plan{}, err
	}
	for _, s := range affected {
		long, err := s.hasLabel("Long")
		if err != nil {
			return plan{}, err
		}
		if long || s.byNameOnly {
			fmt.Printf("note: to run the long tests that are also affected: make suite NAME=%s\n", s.name)
		}
	}
	return plan{suites: withoutByNameOnly(affected), labels: "!long"}, nil
}

func suitePlan(names string) (plan, error) {
	selected, err := named(splitNames(names)...)
	if err != nil {
		return plan{}, err
	}
	if len(selected) == 0 {
		return plan{}, fmt.Errorf("no suite is named; set NAME to one or more of: %s", choices())
	}
	return plan{suites: selected, labels: "!bench", verbose: true}, nil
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
	return plan{suites: timed, labels: "timed", enforceLimits: true, verbose: true}, nil
}

func splitNames(names string) []string {
	return strings.Fields(strings.ReplaceAll(names, ",", " "))
}

func withoutByNameOnly(list []suite) []suite {
	return slices.DeleteFunc(slices.Clone(list), func(s suite) bool { return s.byNameOnly })
}

// shard returns a part of the suites. The part "2/4" is every fourth suite, starting with the second.
func shard(list []suite, part string) ([]suite, error) {
	indexText, countText, _ := strings.Cut(part, "/")
	index, indexErr := strconv.Atoi(indexText)
	count, countErr := strconv.Atoi(countText)
	if indexErr != nil || countErr != nil || index < 1 || index > count {
		return nil, fmt.Errorf("invalid shard %q: must be I/N with I from 1 to N, such as 2/4", part)
	}
	var selected []suite
	for i := index - 1; i < len(list); i += count {
		selected = append(selected, list[i])
	}
	return selected, nil
}
