// Package expect tracks the specs that are known to fail on each container runtime, so that a
// report can distinguish known failures from new ones and flag specs that now pass. It affects only
// the report, never which specs run, and is not used for certification.
//
// This package is not an API: it changes without notice.
package expect

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// List holds the known failures of one container runtime on one Kubernetes minor version.
type List struct {
	// Suite is SuiteCRI, SuiteNode, or empty for all suites of e2e.test.
	Suite      string
	Runtime    string // "cri-dockerd"
	Kubernetes string // "v1.36"
	Failures   []Failure
	// Flaky names the failures that may also pass.
	Flaky []string
	// Source names the list's file, for display.
	Source string
	// chosen is true if the user supplied the list. Such a list must apply to the run's suite, runtime
	// and version.
	chosen bool
}

// Failure is a spec that is known to fail.
type Failure struct {
	Spec   string `json:"spec"`   // full spec name
	Reason string `json:"reason"` // one-sentence explanation
	Issue  string `json:"issue"`  // URL of the upstream issue
}

// The suites that have another test binary than e2e.test.
const (
	SuiteCRI  = "cri"
	SuiteNode = "node"
)

var minorVersion = regexp.MustCompile(`^v[0-9]+\.[0-9]+$`)

// document is the content of an expectations file.
type document struct {
	Suite      string    `json:"suite"`
	Runtime    string    `json:"runtime"`
	Kubernetes string    `json:"kubernetes"`
	Failures   []Failure `json:"failures"`
	Flaky      []string  `json:"flaky"`
}

// parse decodes and validates a list, and reports all validation errors together. source names the
// file in errors.
func parse(source string, data []byte) (*List, error) {
	d, err := clusterconfig.Decode(source, data,
		"start with the fields runtime, kubernetes and failures", "use one file for each list", (*document).check)
	if err != nil {
		return nil, err
	}
	return &List{
		Source: source, Suite: d.Suite, Runtime: d.Runtime, Kubernetes: d.Kubernetes, Failures: d.Failures, Flaky: d.Flaky,
	}, nil
}

func (d *document) check(invalid clusterconfig.ReportFunc) {
	if d.Runtime == "" {
		invalid("runtime", "set it to the container runtime that the specs fail on", "is required")
	} else if _, err := cri.Get(d.Runtime); err != nil {
		invalid("runtime", "", "%v", err)
	}
	if d.Suite != "" && d.Suite != SuiteCRI && d.Suite != SuiteNode {
		invalid("suite", "omit it for the Kubernetes e2e specs", "must be %s or %s, not %q", SuiteCRI, SuiteNode, d.Suite)
	}
	if !minorVersion.MatchString(d.Kubernetes) {
		invalid("kubernetes", "", "must be a minor version such as v1.36, not %q", d.Kubernetes)
	}

	seen := map[string]bool{}
	for i, f := range d.Failures {
		field := fmt.Sprintf("failures[%d]", i)
		if strings.TrimSpace(f.Spec) == "" {
			invalid(field+".spec", "", "is required")
		} else if seen[f.Spec] {
			invalid(field+".spec", "", "%q is listed twice", f.Spec)
		}
		seen[f.Spec] = true
		if strings.TrimSpace(f.Reason) == "" {
			invalid(field+".reason", "", "is required")
		}
		if u, err := url.Parse(f.Issue); err != nil || u.Scheme != "https" || u.Host == "" {
			invalid(field+".issue", "", "must be an https:// URL, not %q", f.Issue)
		}
	}
	for i, spec := range d.Flaky {
		if !seen[spec] {
			invalid(fmt.Sprintf("flaky[%d]", i), "", "%q is not among the failures", spec)
		}
	}
}

// target describes the suite, runtime and version that the list applies to.
func (l *List) target() string {
	if l.Suite != "" {
		return "suite " + l.Suite + " on " + l.Runtime + " with Kubernetes " + l.Kubernetes
	}
	return l.Runtime + " with Kubernetes " + l.Kubernetes
}

// fileName returns the file name that l must have if it is a built-in list.
func (l *List) fileName() string {
	name := l.Runtime + "-" + l.Kubernetes + ".yaml"
	if l.Suite != "" {
		name = l.Suite + "-" + name
	}
	return name
}
