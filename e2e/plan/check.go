package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
)

// Check verifies that planned, the specs selected by f, matches the suite's definition. f must come
// from Suite.Filter. list is the Kubernetes conformance list for the suite's version, or nil for a
// package suite.
func (s Suite) Check(f report.Filter, planned, list []string) error {
	if len(planned) == 0 && len(s.Specs) > 0 {
		f = report.Filter{Labels: f.Labels} // the focus comes from the suite, not the user
	}
	if len(planned) == 0 {
		return s.noSpec(f, list)
	}
	if extra := without(planned, list); s.Complete && len(extra) > 0 {
		return s.broken("%s not in the Kubernetes conformance list: %s", are(extra), some(extra))
	}
	// The list has no labels, so the result of a user's label filter cannot be verified.
	if f.Labels != s.Labels {
		return nil
	}
	if missing := without(renamed(s.promised(f, list)), renamed(planned)); len(missing) > 0 {
		return s.broken("%s missing from the test binary: %s", are(missing), some(missing))
	}
	return nil
}

// promised returns the specs that a run with filter f must include.
func (s Suite) promised(f report.Filter, list []string) []string {
	switch {
	case len(s.Specs) > 0:
		return matching(s.Specs, f)
	case s.Complete:
		return matching(list, f)
	}
	return nil
}

func (s Suite) broken(format string, args ...any) error {
	return failure.New(fmt.Sprintf("suite %s does not match its definition: "+format, append([]any{s.Name}, args...)...),
		failure.Hint("rebuild the suite: its test binaries and conformance list were modified or have different versions"))
}

func are(specs []string) string {
	if len(specs) == 1 {
		return "1 spec is"
	}
	return fmt.Sprintf("%d specs are", len(specs))
}

// some joins the first few names and counts the rest.
func some(specs []string) string {
	const most = 5
	if len(specs) <= most {
		return strings.Join(specs, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(specs[:most], "; "), len(specs)-most)
}

// noSpec returns the error for a filter that matches no specs. known supplies the names for
// suggestions.
func (s Suite) noSpec(f report.Filter, known []string) error {
	var filters []string
	if f.Labels != "" {
		filters = append(filters, fmt.Sprintf("label filter %q", f.Labels))
	}
	if len(f.Focus) > 0 {
		filters = append(filters, "--focus "+strings.Join(quote(f.Focus), ", "))
	}
	if len(f.Skip) > 0 {
		filters = append(filters, "--skip "+strings.Join(quote(f.Skip), ", "))
	}
	what := "suite " + s.Name + " has no specs"
	if len(filters) > 0 {
		what = "no spec in suite " + s.Name + " matches " + strings.Join(filters, " with ")
	}
	if meant := meantWords(f.Focus, known); len(meant) > 0 {
		what += fmt.Sprintf(" (did you mean %s?)", strings.Join(quote(meant), ", "))
	}
	return failure.New(what, failure.Exit(failure.CodeUsage),
		failure.Hint("list the suite's specs with --dry-run, without --focus, --skip or --label-filter"))
}

func quote(texts []string) []string {
	var out []string
	for _, text := range texts {
		out = append(out, fmt.Sprintf("%q", text))
	}
	return out
}

var word = regexp.MustCompile(`[A-Za-z][A-Za-z0-9-]{2,}`)

// meantWords suggests corrections for focus words that appear in no known spec name.
func meantWords(focus, known []string) []string {
	all := strings.Join(known, "\n")
	words := word.FindAllString(all, -1)
	var out []string
	for _, f := range focus {
		for _, written := range word.FindAllString(f, -1) {
			if strings.Contains(all, written) {
				continue
			}
			if near := suggest.Nearest(written, words); near != "" && !slices.Contains(out, near) {
				out = append(out, near)
			}
		}
	}
	return out
}
