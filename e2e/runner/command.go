package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// ginkgoReport is the name of Ginkgo's JSON report.
const ginkgoReport = "report.json"

// command returns the command line for one invocation of the test binary. It may write files to dir, and Ginkgo
// writes its report to output.
func (r *run) command(dir, output string, inv invocation) ([]string, error) {
	filter, err := r.filterOf(inv)
	if err != nil {
		return nil, err
	}
	flags := append(filterFlags(filter), "--no-color", "--v",
		"--seed="+strconv.FormatInt(r.Seed, 10), "--timeout="+time.Until(r.Deadline).Round(time.Millisecond).String())
	if inv.procs <= 1 {
		return r.serialCommand(output, flags), nil
	}

	path, err := r.ginkgoTarget(dir)
	if err != nil {
		return nil, err
	}
	if r.PollsProgress { // nothing else tells which specs the processes are running
		flags = append(flags, "--poll-progress-after=1m", "--poll-progress-interval=1h")
	}
	// The Ginkgo CLI resolves the report name relative to the output directory.
	flags = append(flags, "--procs="+strconv.Itoa(inv.procs), "--output-dir="+r.outputDir(output), "--json-report="+ginkgoReport)
	return slices.Concat([]string{r.Ginkgo, "run"}, flags, []string{path, "--"}, r.Args), nil
}

// filterOf returns the filter that selects an invocation's specs.
func (r *run) filterOf(inv invocation) (report.Filter, error) {
	if !inv.exact {
		return r.Filter, nil
	}
	filter, err := inv.filterFor(xslices.Distinct(slices.Concat(inv.GinkgoNames(), r.Sentinels)))
	if !r.Tagged {
		filter.Labels = r.Filter.Labels // a spec with other labels may have the same name
	}
	return filter, err
}

// serialCommand returns the command line that runs the binary without the Ginkgo CLI.
func (p Program) serialCommand(dir string, flags []string) []string {
	flags = append(flags, "--json-report="+filepath.Join(p.outputDir(dir), ginkgoReport))
	return slices.Concat([]string{p.Path, "--test.timeout=0"}, prefixed(flags), p.Args)
}

// ginkgoTarget returns the path to pass to the Ginkgo CLI. The CLI always runs a binary in the
// binary's directory. If WorkDir is set, ginkgoTarget therefore returns a wrapper script that
// changes to WorkDir first.
func (p Program) ginkgoTarget(dir string) (string, error) {
	if p.WorkDir == "" {
		return p.Path, nil
	}
	script := fmt.Sprintf("#!/bin/sh\ncd %s && exec %s \"$@\"\n", shellescape.Quote(p.WorkDir), shellescape.Quote(p.Path))
	path := filepath.Join(dir, filepath.Base(p.Path))
	if err := os.WriteFile(path, []byte(script), 0o755); err != nil {
		return "", fmt.Errorf("writing the suite's wrapper script: %w", err)
	}
	return path, nil
}

// filterFlags converts a filter to Ginkgo flags.
func filterFlags(f report.Filter) []string {
	var flags []string
	if f.Labels != "" {
		flags = append(flags, "--label-filter="+f.Labels)
	}
	for _, re := range f.Focus {
		flags = append(flags, "--focus="+re)
	}
	for _, re := range f.Skip {
		flags = append(flags, "--skip="+re)
	}
	return flags
}

// prefixed converts Ginkgo CLI flags to test binary flags.
func prefixed(flags []string) []string {
	return xslices.Map(flags, func(f string) string { return "--ginkgo." + strings.TrimPrefix(f, "--") })
}
