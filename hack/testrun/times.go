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

// timing is the outcome of a step, a package or a test. Its fields are those of "go test -json".
type timing struct {
	Action, Package, Test string
	Elapsed               float64
}

// results holds the timings of a run. The time of a step includes compiling, and that of a package
// does not.
type results struct {
	steps, packages, tests []timing
}

// add adds a finished step, and the packages and tests in its event files.
func (r *results) add(s step, took time.Duration, passed bool) error {
	action := "fail"
	if passed {
		action = "pass"
	}
	r.steps = append(r.steps, timing{Action: action, Package: s.name, Elapsed: took.Seconds()})

	packages, tests, err := readEvents(s.events)
	if err != nil {
		return err
	}
	if s.specEvents != "" { // to "go test", all specs are one test
		_, tests, err = readEvents(s.specEvents)
		if err != nil {
			return err
		}
	}
	r.packages = append(r.packages, packages...)
	r.tests = append(r.tests, withoutParents(tests)...)
	return nil
}

// readEvents returns the packages and tests that passed or failed. The file does not exist if the
// step has no tests, or if they did not compile.
func readEvents(file string) (packages, tests []timing, err error) {
	f, err := os.Open(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	decoder := json.NewDecoder(f)
	for decoder.More() {
		var t timing
		if err := decoder.Decode(&t); err != nil {
			return nil, nil, fmt.Errorf("reading %s: %w", file, err)
		}
		if t.Action != "pass" && t.Action != "fail" {
			continue
		}
		t.Package = strings.TrimPrefix(t.Package, modulePath)
		if t.Test == "" {
			packages = append(packages, t)
		} else {
			tests = append(tests, t)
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

// report prints the steps and the slowest packages and tests, and writes all times to a file.
func (r results) report(out io.Writer, file string) error {
	packages, tests := slowestFirst(r.packages), slowestFirst(r.tests)
	printTimings(out, "Slowest packages", packages[:min(len(packages), slowestShown)])
	printTimings(out, "Slowest tests and specs", tests[:min(len(tests), slowestShown)])
	printTimings(out, "Suites, including compilation", r.steps)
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
