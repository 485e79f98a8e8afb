package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	modulePath = "github.com/kluster-project/kluster/"
	// slowestShown is the length of the lists of slow packages and tests.
	slowestShown = 10
)

// timing is the outcome of a suite, a package or a test. Its fields are those of "go test -json".
type timing struct {
	Action, Package, Test string
	Elapsed               float64
}

// testEvent is a line that "go test -json" prints.
type testEvent struct {
	timing
	Output string
}

// results holds the timings of a run. The time of a suite includes compiling, and that of a package
// does not.
type results struct {
	suites, packages, tests []timing
}

func (r *results) addSuite(s suite, took time.Duration, failure error) {
	action := "pass"
	if failure != nil {
		action = "fail"
	}
	r.suites = append(r.suites, timing{Action: action, Package: s.name, Elapsed: took.Seconds()})
}

// addTests adds the packages and tests in the event files of a finished step.
func (r *results) addTests(s step) error {
	packages, tests, err := readTimings(s.events)
	if err != nil {
		return err
	}
	if s.specEvents != "" { // to "go test", all specs are one test
		_, tests, err = readTimings(s.specEvents)
		if err != nil {
			return err
		}
	}
	r.packages = append(r.packages, packages...)
	r.tests = append(r.tests, withoutParents(tests)...)
	return nil
}

// readEvents reads an event file. It does not exist if the step has no tests, or if they did not
// compile.
func readEvents(file string) ([]testEvent, error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var events []testEvent
	decoder := json.NewDecoder(f)
	for decoder.More() {
		var e testEvent
		if err := decoder.Decode(&e); err != nil {
			return nil, fmt.Errorf("reading %s: %w", file, err)
		}
		e.Package = strings.TrimPrefix(e.Package, modulePath)
		events = append(events, e)
	}
	return events, nil
}

// readTimings returns the packages and tests that passed or failed.
func readTimings(file string) (packages, tests []timing, err error) {
	events, err := readEvents(file)
	if err != nil {
		return nil, nil, err
	}
	for _, e := range events {
		if e.Action != "pass" && e.Action != "fail" {
			continue
		}
		if e.Test == "" {
			packages = append(packages, e.timing)
		} else {
			tests = append(tests, e.timing)
		}
	}
	return packages, tests, nil
}

// withoutParents drops the tests that passed and have subtests, whose time would count twice.
func withoutParents(tests []timing) []timing {
	parents := map[[2]string]bool{}
	for _, t := range tests {
		parents[[2]string{t.Package, path.Dir(t.Test)}] = true
	}
	return slices.DeleteFunc(tests, func(t timing) bool {
		return t.Action == "pass" && parents[[2]string{t.Package, t.Test}]
	})
}

// report prints the suites and the slowest packages and tests, and writes all times to a file.
func (r results) report(out io.Writer, file string) error {
	packages, tests := slowestFirst(r.packages), slowestFirst(r.tests)
	printTimings(out, "Slowest packages", packages[:min(len(packages), slowestShown)])
	printTimings(out, "Slowest tests and specs", tests[:min(len(tests), slowestShown)])
	printTimings(out, "Suites, including compilation", r.suites)
	count := map[string]int{}
	for _, t := range tests {
		count[t.Action]++
	}
	fmt.Fprintf(out, "\nAll times: %s\n%d passed, %d failed\n", file, count["pass"], count["fail"])

	var table strings.Builder
	fmt.Fprintln(&table, "seconds\tresult\tpackage\ttest")
	for _, t := range slices.Concat(packages, tests) {
		fmt.Fprintf(&table, "%.2f\t%s\t%s\t%s\n", t.Elapsed, t.Action, t.Package, t.Test)
	}
	return os.WriteFile(file, []byte(table.String()), 0o644)
}

func slowestFirst(list []timing) []timing {
	return slices.SortedStableFunc(slices.Values(list), func(a, b timing) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
}

func printTimings(out io.Writer, title string, list []timing) {
	fmt.Fprintf(out, "\n%s:\n", title)
	for _, t := range list {
		fmt.Fprintf(out, "%8.1fs  %s  %s\n", t.Elapsed, t.Action, strings.TrimSpace(t.Package+" "+t.Test))
	}
}
