package plan

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Check verifies that the specs about to run (planned) match the suite's definition. f is the
// result of Suite.Filter. list holds the Kubernetes conformance spec names, or is nil for a suite
// of Go packages.
func (s Suite) Check(f report.Filter, planned, list []string) error {
	if len(planned) == 0 && len(s.Specs) > 0 {
		f = report.Filter{Labels: f.Labels} // keep the generated focus expression out of the error
	}
	if len(planned) == 0 {
		return s.noMatchError(f, list)
	}
	if extra := without(planned, list); s.Complete && len(extra) > 0 {
		return s.mismatchError("%s not in the Kubernetes conformance list: %s", specsAre(extra), firstFew(extra))
	}
	// If the user added a label filter, skip the check for missing specs. The conformance list has no
	// labels, so the expected specs are unknown.
	if f.Labels != s.Labels {
		return nil
	}
	if missing := without(xslices.Map(s.requiredSpecs(f, list), Renamed), xslices.Map(planned, Renamed)); len(missing) > 0 {
		return s.mismatchError("%s missing from the test binary: %s", specsAre(missing), firstFew(missing))
	}
	return nil
}

// requiredSpecs returns the specs that a run with filter f must include.
func (s Suite) requiredSpecs(f report.Filter, list []string) []string {
	switch {
	case len(s.Specs) > 0:
		return matching(s.Specs, f)
	case s.Complete:
		return matching(list, f)
	}
	return nil
}

func (s Suite) mismatchError(format string, args ...any) error {
	return failure.New(fmt.Sprintf("suite %s does not match its definition: "+format, append([]any{s.Name}, args...)...),
		failure.Hint("the test binary and its conformance list are modified or have different versions; to run what it has, use --suite all"))
}

func specsAre(specs []string) string {
	if len(specs) == 1 {
		return "1 spec is"
	}
	return fmt.Sprintf("%d specs are", len(specs))
}

// firstFew joins the first few names and counts the rest.
func firstFew(specs []string) string {
	const shown = 5
	if len(specs) <= shown {
		return strings.Join(specs, "; ")
	}
	return fmt.Sprintf("%s; and %d more", strings.Join(specs[:shown], "; "), len(specs)-shown)
}

// noMatchError returns the error for a filter that matches no specs. The error suggests corrections
// based on the known spec names.
func (s Suite) noMatchError(f report.Filter, known []string) error {
	var filters []string
	if f.Labels != "" {
		filters = append(filters, fmt.Sprintf("label filter %q", f.Labels))
	}
	if len(f.Focus) > 0 {
		filters = append(filters, "--focus "+quoteAll(f.Focus))
	}
	if len(f.Skip) > 0 {
		filters = append(filters, "--skip "+quoteAll(f.Skip))
	}
	what := "suite " + s.Name + " has no specs"
	if len(filters) > 0 {
		what = "no spec in suite " + s.Name + " matches " + strings.Join(filters, " with ")
	}
	if suggestions := suggestWords(f.Focus, known); len(suggestions) > 0 {
		what += fmt.Sprintf(" (did you mean %s?)", quoteAll(suggestions))
	}
	return failure.New(what, failure.Exit(failure.CodeUsage),
		failure.Hint("list the suite's specs with --dry-run, without --focus, --skip or --label-filter"))
}

func quoteAll(texts []string) string { return strings.Join(xslices.Map(texts, strconv.Quote), ", ") }

var word = regexp.MustCompile(`[A-Za-z][A-Za-z0-9-]{2,}`)

// suggestWords suggests corrections for words in the --focus values that no spec name contains.
func suggestWords(focus, known []string) []string {
	all := strings.Join(known, "\n")
	words := word.FindAllString(all, -1)
	unknown := xslices.Filter(word.FindAllString(strings.Join(focus, "\n"), -1), func(w string) bool { return !strings.Contains(all, w) })
	return xslices.Distinct(xslices.Map(unknown, func(w string) string { return suggest.Nearest(w, words) }))
}
