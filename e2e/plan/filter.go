package plan

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Filter combines the suite's own selection with the user's flags and returns the filter for the
// run.
func (s Suite) Filter(flags report.Filter) (report.Filter, error) {
	if err := checkFlags(flags); err != nil {
		return report.Filter{}, err
	}
	if flags.Labels == "" && len(flags.Focus) == 0 {
		flags.Labels = s.DefaultLabels
	}
	out := report.Filter{Labels: andLabels(s.Labels, flags.Labels), Focus: flags.Focus, Skip: flags.Skip}
	if len(s.Specs) == 0 {
		return out, nil
	}
	// Ginkgo ORs focus expressions, so passing on the user's --focus would widen the selection rather
	// than narrow it. Filter the suite's spec names here instead.
	names := matchingAnyForm(s.Specs, flags)
	if len(names) == 0 {
		return report.Filter{}, s.noMatchError(flags, s.Specs)
	}
	out.Focus, out.Skip = nil, nil
	for _, name := range names {
		for _, name := range slices.Compact([]string{name, Renamed(name)}) {
			anySpacing := strings.ReplaceAll(regexp.QuoteMeta(name), ` \[`, ` *\[`) // see Renamed
			out.Focus = append(out.Focus, anySpacing+"$")
		}
	}
	return out, nil
}

// WhyLeftOut returns the reason why the suite excludes a spec, or "" if the spec is not excluded.
func (s Suite) WhyLeftOut(spec string) string {
	for _, l := range s.LeftOut {
		if anyMatch([]string{l.Match}, spec) {
			return l.Reason
		}
	}
	return ""
}

// Runnable returns a copy of f that also skips the specs that the suite excludes (s.LeftOut).
func (s Suite) Runnable(f report.Filter) report.Filter {
	f.Skip = slices.Concat(f.Skip, xslices.Map(s.LeftOut, func(l LeftOut) string { return l.Match }))
	return f
}

func checkFlags(flags report.Filter) error {
	if _, err := types.ParseLabelFilter(flags.Labels); err != nil {
		return badFlag("--label-filter", flags.Labels, firstLine(err), "use a filter such as 'Conformance && !Serial' or 'Feature: isEmpty'")
	}
	return errors.Join(checkExpressions("--focus", flags.Focus), checkExpressions("--skip", flags.Skip))
}

func checkExpressions(flag string, expressions []string) error {
	for _, e := range expressions {
		if e == "" {
			return badFlag(flag, e, "must not be empty", "omit the flag, or pass part of a spec name")
		}
		if _, err := regexp.Compile(e); err != nil {
			return badFlag(flag, e, err.Error(), `pass part of a name that --dry-run prints, or escape brackets, as in \[Serial\]`)
		}
	}
	return nil
}

func badFlag(flag, value, why, hint string) error {
	return failure.New(fmt.Sprintf("%s %q: %s", flag, value, why), failure.Exit(failure.CodeUsage), failure.Hint("%s", hint))
}

// andLabels returns the logical AND of two label filters.
func andLabels(a, b string) string {
	switch {
	case a == "":
		return b
	case b == "":
		return a
	}
	return "(" + a + ") && (" + b + ")"
}

// matching returns the names that pass the filter's focus and skip expressions, following Ginkgo's
// rules. The expressions must already be validated.
func matching(names []string, f report.Filter) []string {
	return xslices.Filter(names, func(name string) bool {
		return (len(f.Focus) == 0 || anyMatch(f.Focus, name)) && !anyMatch(f.Skip, name)
	})
}

// matchingAnyForm is like matching, but also tries each name as newer Kubernetes versions print it.
func matchingAnyForm(names []string, f report.Filter) []string {
	return xslices.Filter(names, func(name string) bool {
		focused := len(f.Focus) == 0 || anyMatch(f.Focus, name) || anyMatch(f.Focus, Renamed(name))
		return focused && !anyMatch(f.Skip, name) && !anyMatch(f.Skip, Renamed(name))
	})
}

func anyMatch(expressions []string, name string) bool {
	return slices.ContainsFunc(expressions, func(e string) bool {
		re, err := regexp.Compile(e)
		return err == nil && re.MatchString(name)
	})
}
