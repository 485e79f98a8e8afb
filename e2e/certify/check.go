package certify

import (
	"encoding/xml"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2/reporters"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// allowedSettings maps Ginkgo settings to the values that certification allows. The JUnit file
// records the settings as properties.
var allowedSettings = map[string][]string{
	"FocusStrings":  {"", conformanceFocus},
	"LabelFilter":   {"", conformanceLabel},
	"SkipStrings":   {""},
	"FocusFiles":    {""},
	"SkipFiles":     {""},
	"FlakeAttempts": {"0"},
	"DryRun":        {"false"},
}

// checkJUnit checks that every required spec passed and that no test case failed.
func checkJUnit(r *reasons, data []byte, required []string) {
	var suites reporters.JUnitTestSuites
	if err := xml.Unmarshal(data, &suites); err != nil {
		r.add("%s: %v", JUnitFile, err)
		return
	}
	passed := map[string]bool{}
	var failed []string
	for _, s := range suites.TestSuites {
		for _, p := range s.Properties.Properties {
			if values, ok := allowedSettings[p.Name]; ok && !slices.Contains(values, p.Value) {
				r.add("%s: the suite ran with %s %q", JUnitFile, p.Name, p.Value)
			}
		}
		for _, c := range s.TestCases {
			name := strings.TrimPrefix(c.Name, "[It] ")
			switch {
			case c.Failure != nil || c.Error != nil:
				failed = append(failed, name)
			case c.Skipped == nil:
				passed[name] = true
			}
		}
	}
	missing := xslices.Filter(required, func(name string) bool { return !passed[name] })
	if len(missing) > 0 {
		r.add("%s: missing, skipped or failed: %s", JUnitFile, specs(missing))
	}
	if len(failed) > 0 {
		r.add("%s: failed: %s", JUnitFile, specs(failed))
	}
}

var (
	colors = regexp.MustCompile("\x1b\\[[0-9;]*m")
	// outcome matches Ginkgo's final summary line.
	outcome = regexp.MustCompile(`(?m)^(SUCCESS|FAIL)! -- (\d+) Passed \| (\d+) Failed(?: \| (\d+) Flaked)?(?: \| (\d+) Repeated)? \| (\d+) Pending`)
)

// checkLog checks that the log contains exactly one run, that the run succeeded, and that it had at
// least the required number of specs.
func checkLog(r *reasons, log string, required int) {
	ends := outcome.FindAllStringSubmatch(colors.ReplaceAllString(log, ""), -1)
	if len(ends) != 1 {
		r.add("%s contains the results of %d runs, expected 1", logFile, len(ends))
		return
	}
	end := ends[0]
	passed, _ := strconv.Atoi(end[2])
	if end[1] != "SUCCESS" || end[3] != "0" || end[6] != "0" || end[4] != "" || end[5] != "" {
		r.add("%s: the run did not pass cleanly: %s", logFile, end[0])
	}
	if passed < required {
		r.add("%s: %d of %d required specs passed", logFile, passed, required)
	}
}

// Unchecked returns the certification rules that kluster cannot verify.
func (s Submission) Unchecked() []string {
	return []string{
		fmt.Sprintf("%s is one of the three releases eligible for certification", s.Release),
		"the URLs in " + productFile + " serve text/html (the logo URL: SVG, AI or EPS)",
		readmeFile + " has the steps that install the product and create the cluster, with any configuration files",
		"the vendor has filed a participation form that names the product",
		"the pull request has a single commit and no other files",
	}
}
