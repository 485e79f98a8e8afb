package certify

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// A certified run must use this suite and one of these filters. Each filter selects exactly the
// conformance specs.
const (
	conformanceSuite = "conformance"
	conformanceLabel = "Conformance"
	conformanceFocus = `\[Conformance\]`
)

// checkRun checks the run's report against the certification rules and adds each violation to r. It
// does not check the log or the JUnit file.
func checkRun(r *reasons, run *report.Report, required []string) {
	checkSelection(r, run)
	checkResults(r, run, required)
	checkSingleRun(r, run)
	checkParts(r, run)
}

// checkSelection checks that the run selected exactly the conformance specs.
func checkSelection(r *reasons, run *report.Report) {
	f := run.Filter
	if run.Suite != conformanceSuite {
		r.add("the suite was %q, not %q", run.Suite, conformanceSuite)
	}
	if f.Labels != "" && f.Labels != conformanceLabel {
		r.add("specs were selected with label filter %q", f.Labels)
	}
	if len(f.Focus) > 0 && !slices.Equal(f.Focus, []string{conformanceFocus}) {
		r.add("specs were selected with --focus %q", f.Focus)
	}
	if len(f.Skip) > 0 {
		r.add("specs were excluded with --skip %q", f.Skip)
	}
}

// checkResults checks that the run included every required spec, and that all of its specs passed
// on the first attempt.
func checkResults(r *reasons, run *report.Report, required []string) {
	planned := map[string]bool{}
	states := map[report.State][]string{}
	var again []string
	for _, s := range run.Specs {
		planned[s.Name] = true
		states[s.State] = append(states[s.State], s.Name)
		if len(s.Attempts) > 1 {
			again = append(again, s.Name)
		}
	}
	absent := xslices.Filter(required, func(name string) bool { return !planned[name] })
	for _, list := range []struct {
		names []string
		what  string
	}{
		{absent, "required but not planned"},
		{states[report.Failed], "failed"},
		{states[report.ExpectedFailure], "failed"},
		{states[report.Flaky], "passed only on a rerun"},
		{states[report.Skipped], "skipped"},
		{states[report.Missing], "did not finish"},
		{again, "ran more than once"},
	} {
		if len(list.names) > 0 {
			r.add("%s: %s", list.what, specs(list.names))
		}
	}
	if len(required) == 0 {
		r.add("the list of required specs is empty")
	}
}

// checkSingleRun checks that the report covers one uninterrupted run on one cluster.
func checkSingleRun(r *reasons, run *report.Report) {
	if run.Interrupted != "" {
		r.add("the run was interrupted: %s", run.Interrupted)
	}
	if run.Expectations != "" {
		r.add("the run used a list of known failures")
	}
	if run.Resumed > 0 {
		r.add("the run was interrupted and resumed")
	}
	if n := len(run.Clusters); n != 1 {
		r.add("the run used %d clusters; certification requires exactly one", n)
	}
	if v := run.Versions(); len(v) == 1 && release(v[0]) == "" {
		r.add("cluster version %q is not a Kubernetes release", v[0])
	} else if len(v) == 0 {
		r.add("the report does not include the cluster's Kubernetes version")
	}
}

// checkParts checks that the run used upstream binaries and images, and that e2e.test matches the
// cluster's release.
func checkParts(r *reasons, run *report.Report) {
	if len(run.Parts) == 0 {
		r.add("the report does not list the binaries and images that the run used")
	}
	for _, p := range run.StandIns() {
		r.add("%s is a stand-in for the upstream artifact: %s", p.Name, p.StandIn)
	}
	for _, p := range run.Parts {
		if v := run.Versions(); p.Name == "e2e.test" && len(v) == 1 && release(p.Version) != release(v[0]) {
			r.add("e2e.test version %s does not match cluster version %s", p.Version, v[0])
		}
	}
}

var releases = regexp.MustCompile(`^v1\.[0-9]{2}(\.|$)`)

// release returns the minor release of a version (v1.36 for v1.36.3), or "" if the
// verify-conformance bot would not recognize the version.
func release(version string) string {
	return strings.TrimSuffix(releases.FindString(version), ".")
}
