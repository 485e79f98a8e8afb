package e2erun

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// checkFilter rejects a bad filter before anything is built. Values that may be parts of specs' names
// are checked when the names are known.
func checkFilter(suite plan.Suite, flags report.Filter) error {
	mayBeName := func(value string) bool { return !plan.IsPlain(value) && strings.ContainsAny(value, " ]") }
	if slices.ContainsFunc(slices.Concat(flags.Focus, flags.Skip), mayBeName) {
		flags = report.Filter{Labels: flags.Labels}
	}
	suite.Specs = nil // whether any of them matches is checked later, together with the other suites
	_, err := suite.Filter(flags)
	return err
}

// filterFlags returns a filter as the flags of "kluster e2e run".
func filterFlags(f report.Filter) []string {
	var flags []string
	if f.Labels != "" {
		flags = append(flags, "--label-filter", f.Labels)
	}
	for _, value := range f.Focus {
		flags = append(flags, "--focus", value)
	}
	for _, value := range f.Skip {
		flags = append(flags, "--skip", value)
	}
	return flags
}

// selectionOf returns the arguments with which the user chose the specs; see report.Report.Selection.
func selectionOf(opt Options) string {
	words := []string{"--suite", opt.Suite}
	if opt.Suite == "." || strings.ContainsRune(opt.Suite, filepath.Separator) {
		words = []string{opt.Suite}
	}
	return shellescape.QuoteCommand(append(words, filterFlags(opt.Filter)...))
}

// listedNames returns the specs that a suite's definition lists, as any Kubernetes version prints them.
func listedNames(suite plan.Suite) []string {
	return slices.Concat(suite.Specs, xslices.Map(suite.Specs, plan.Renamed))
}

// resolveFlags returns the user's filter as regular expressions; see plan.Literal.
func resolveFlags(ctx context.Context, r *run) (report.Filter, error) {
	flags := r.opt.Filter
	isSpecial := func(value string) bool { return !plan.IsPlain(value) }
	if len(flags.Skip) == 0 && !slices.ContainsFunc(flags.Focus, isSpecial) {
		return flags, nil
	}
	all, inSuite, err := specNames(ctx, r.suite, r.binaries, r.opt.Args)
	if err != nil {
		return flags, err
	}
	escaped := plan.Literal(flags, all)
	for i, value := range escaped.Skip {
		expression, err := regexp.Compile(value) // Suite.Filter reports an error
		if err == nil && !slices.ContainsFunc(inSuite, expression.MatchString) {
			r.runner.Reporter.Note("warning: --skip %q matches no spec in suite %s", flags.Skip[i], r.suite.Name)
		}
	}
	return escaped, nil
}

// countOutside counts the specs that the user's filter matches, but the suite does not have. It returns
// nil if there are none. A filter that only skips asks for no more than the suite.
func (r *run) countOutside(ctx context.Context, flags report.Filter) *report.Outside {
	if r.suite.Program != plan.Stock || r.suite.Name == plan.AllSuite || (flags.Labels == "" && len(flags.Focus) == 0) {
		return nil
	}
	matching, err := r.binaries[0].list(ctx, flags, r.opt.Args)
	if err != nil {
		return nil // the filter is invalid, which the suite's own listing reports
	}
	outside := len(matching.Specs) - len(plannedSpecs(r.binaries)) - len(r.leftOut)
	if outside <= 0 {
		return nil
	}
	labels := xslices.Map(matching.Specs, func(s runner.Spec) []string { return s.Labels })
	return &report.Outside{Specs: outside, Suite: plan.Load().Narrowest(labels, matching.AllLabels)}
}

// dropExcluded removes the suite's excluded specs from a binary's plan and records them for the
// report.
func (r *run) dropExcluded(p *binary) {
	var left []runner.Spec
	for _, s := range p.plan.Specs {
		reason := r.suite.WhyLeftOut(s.Name)
		if reason == "" {
			left = append(left, s)
			continue
		}
		r.leftOut = append(r.leftOut, report.Spec{Name: s.Name, Labels: s.Labels, State: report.Skipped, LeftOut: reason})
	}
	p.plan.Specs = left
}

// specNames returns the names of all specs in the binaries, and the texts by which Ginkgo filters the suite's.
func specNames(
	ctx context.Context, suite plan.Suite, binaries []binary, args []string,
) (all, inSuite []string, err error) {
	inSuite = listedNames(suite)
	for _, b := range binaries {
		whole, err := b.list(ctx, report.Filter{Labels: suite.Labels}, args)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, whole.All...)
		if len(suite.Specs) > 0 {
			continue
		}
		for _, name := range whole.GinkgoNames() {
			inSuite = append(inSuite, whole.Description+" "+name)
		}
	}
	return append(all, listedNames(suite)...), inSuite, nil
}

// badFlag matches the errors of Go's flag package and of pflag.
var badFlag = regexp.MustCompile(`(?m)^(flag provided but not defined|flag needs an argument|invalid .*value |unknown flag|invalid argument ).*`)

// list returns the specs that a filter selects. It also lets the binary check its arguments and the files in them.
func (b binary) list(ctx context.Context, filter report.Filter, args []string) (runner.Plan, error) {
	b.Args = slices.Concat(b.Args, args)
	planned, err := runner.MakePlan(ctx, b.Program, filter)
	reason := badFlag.FindString(strings.Join(failure.Outputs(err), "\n"))
	if reason == "" {
		return planned, err
	}

	hint := "check that the test binary has the flags of the Kubernetes e2e framework"
	switch {
	case strings.Contains(reason, driverFlag):
		hint = "correct the driver definition of --csi-driver (see docs/e2e.md)"
	case len(args) > 0:
		hint = `check the arguments after "--"`
	}
	return planned, usageError(fmt.Errorf("the test binary rejected its arguments: %s", reason), hint)
}
