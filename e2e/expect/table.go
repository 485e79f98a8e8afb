package expect

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// The user can pass these keywords instead of the name of an expectations file.
const (
	BuiltIn = "builtin" // kluster's built-in lists
	None    = "none"
)

// Table holds lists of known failures for several runtimes. A nil Table expects no failures.
type Table []*List

// Load reads lists of known failures from the given files, and adds the built-in lists that they do
// not override. Pass [BuiltIn] for only the built-in lists. With [None] or no arguments, Load
// returns nil.
func Load(chosen ...string) (Table, error) {
	if len(chosen) == 0 || slices.Equal(chosen, []string{None}) {
		return nil, nil
	}
	if slices.Contains(chosen, None) {
		return nil, usage(errors.New(`"none" cannot be combined with other expectations`))
	}
	t := Table{}
	for _, file := range chosen {
		if file == BuiltIn {
			continue
		}
		data, err := input.Config.ReadFile(file)
		if err != nil {
			return nil, usage(fmt.Errorf("reading expectations: %w", err))
		}
		l, err := parse(file, data)
		if err != nil {
			return nil, usage(err)
		}
		l.chosen = true
		if i := slices.IndexFunc(t, l.sameTarget); i >= 0 {
			return nil, usage(fmt.Errorf("expectations files %s and %s both apply to %s", t[i].Source, file, l.target()))
		}
		t = append(t, l)
	}
	builtIn, err := parseAll(configs.Expectations())
	if err != nil {
		return nil, err
	}
	return append(t, xslices.Filter(builtIn, func(l *List) bool { return !slices.ContainsFunc(t, l.sameTarget) })...), nil
}

func usage(err error) error {
	return failure.With(err, failure.Exit(failure.CodeUsage),
		failure.Hint("set --expectations to %s, %s, or one file per runtime and Kubernetes version", BuiltIn, None))
}

// parseAll reads the built-in lists and checks that each file name matches its contents.
func parseAll(files fs.FS) ([]*List, error) {
	names, _ := fs.Glob(files, "*.yaml") // the pattern is valid
	var all []*List
	for _, name := range names {
		data, err := fs.ReadFile(files, name)
		if err != nil {
			return nil, fmt.Errorf("reading built-in expectations: %w", err)
		}
		l, err := parse(name, data)
		if err != nil {
			return nil, err
		}
		if name != l.fileName() {
			return nil, fmt.Errorf("expectations file %s applies to %s, so its name must be %s", name, l.target(), l.fileName())
		}
		all = append(all, l)
	}
	return all, nil
}

// sameTarget reports whether two lists apply to the same suite, runtime and version.
func (l *List) sameTarget(other *List) bool { return l.target() == other.target() }

// ForSuite returns the lists for one suite: SuiteCRI, SuiteNode, or "" for e2e.test. It returns
// an error if a user-supplied list is for a different suite.
func (t Table) ForSuite(suite string) (Table, error) {
	for _, l := range t {
		if l.chosen && l.Suite != suite {
			return nil, usage(fmt.Errorf("expectations file %s applies to %s, not to the selected suite", l.Source, l.target()))
		}
	}
	return t.without(func(l *List) bool { return l.Suite != suite }), nil
}

// Chosen returns only the user-supplied lists.
func (t Table) Chosen() Table { return t.without(func(l *List) bool { return !l.chosen }) }

// For returns the list for the given runtime and version, as a Table with at most one entry. The
// receiver must hold the lists of only one suite.
func (t Table) For(runtime, version string) Table {
	return t.without(func(l *List) bool { return l.Runtime != runtime || l.Kubernetes != semver.MajorMinor(version) })
}

func (t Table) without(others func(*List) bool) Table {
	return slices.DeleteFunc(slices.Clone(t), others)
}

// Check verifies that every known failure for the given version refers to an existing spec. Pass
// all specs in the test binary, not just the selected ones, because suites share known failures.
func (t Table) Check(version string, specs []string) error {
	known := sets.New(specs...)
	var errs []error
	for _, l := range t {
		if l.Kubernetes != semver.MajorMinor(version) {
			continue
		}
		for _, f := range l.Failures {
			if known.Has(f.Spec) {
				continue
			}
			what := fmt.Sprintf("expectations file %s: the test binary has no spec %q", l.Source, f.Spec)
			if near := suggest.Nearest(f.Spec, specs); near != "" {
				what += fmt.Sprintf(" (did you mean %q?)", near)
			}
			errs = append(errs, errors.New(what))
		}
	}
	return failure.With(errors.Join(errs...), failure.Exit(failure.CodeUsage),
		failure.Hint("use --dry-run to list the spec names"))
}

// CheckUse verifies that each user-supplied list applies to one of the given versions and runtimes.
func (t Table) CheckUse(versions, runtimes []string) error {
	minors := xslices.Map(versions, semver.MajorMinor)
	for _, l := range t {
		if l.chosen && (!slices.Contains(minors, l.Kubernetes) || !slices.Contains(runtimes, l.Runtime)) {
			return usage(fmt.Errorf("expectations file %s applies to %s, but the run uses %s with Kubernetes %s",
				l.Source, l.target(), strings.Join(runtimes, " and "), strings.Join(minors, " and ")))
		}
	}
	return nil
}

// Apply marks expected failures and unexpected passes in r. It uses the list that matches the
// runtime and version of r's clusters. If no list matches, r is unchanged.
func (t Table) Apply(r *report.Report) {
	runtimes, versions := Runtimes(r.Clusters), r.Versions()
	if len(runtimes) != 1 || len(versions) != 1 {
		return
	}
	for _, l := range t.For(runtimes[0], versions[0]) {
		known := map[string]report.Expectation{}
		for _, f := range l.Failures {
			hasPassed := func(s report.Spec) bool { return s.Name == f.Spec && s.State == report.Passed }
			if slices.Contains(l.Flaky, f.Spec) && slices.ContainsFunc(r.Specs, hasPassed) {
				continue
			}
			known[f.Spec] = report.Expectation{Reason: f.Reason, Issue: f.Issue}
		}
		r.Expect(l.Source, known)
	}
}

// Runtimes returns the distinct container runtimes of the clusters' nodes. For a runtime that
// kluster does not support, it returns the name that the node reports.
func Runtimes(clusters []report.Cluster) []string {
	var names []string
	for _, c := range clusters {
		for _, n := range c.Nodes {
			name, _, _ := strings.Cut(n.Runtime, "://")
			if known, ok := cri.Reported(n.Runtime); ok {
				name = known.Name
			}
			names = append(names, name)
		}
	}
	return xslices.Distinct(names)
}
