// Package expect tracks the specs that are known to fail on each container runtime, so that a
// report can distinguish known failures from new ones and flag specs that now pass. It affects only
// the report, never which specs run, and is not used for certification.
//
// This package is not meant for use outside kluster, although its released names keep compiling.
package expect

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/internal/kube/cri"
)

// List holds the known failures of one container runtime on one Kubernetes minor version.
type List struct {
	// Suite is SuiteCRI for cri-tools specs, or empty for all Kubernetes e2e suites.
	Suite      string    `yaml:"suite"`
	Runtime    string    `yaml:"runtime"`    // "cri-dockerd"
	Kubernetes string    `yaml:"kubernetes"` // "v1.36"
	Failures   []Failure `yaml:"failures"`
	// Flaky names the failures that may also pass.
	Flaky []string `yaml:"flaky"`
	// Source names the list's file, for display.
	Source string `yaml:"-"`
	// chosen is true if the user supplied the list. Such a list must apply to the run's suite, runtime
	// and version.
	chosen bool
}

// Failure is a spec that is known to fail.
type Failure struct {
	Spec   string `yaml:"spec"`   // full spec name
	Reason string `yaml:"reason"` // one-sentence explanation
	Issue  string `yaml:"issue"`  // URL of the upstream issue
}

// SuiteCRI is the cri-tools suite, which uses a different test binary from the Kubernetes suites.
const SuiteCRI = "cri"

var minorVersion = regexp.MustCompile(`^v[0-9]+\.[0-9]+$`)

// Parse decodes and validates a list, and reports all validation errors together. source names the
// file in errors.
func Parse(source string, data []byte) (*List, error) {
	l := &List{Source: source}
	dec := yaml.NewDecoder(bytes.NewReader(data))
	dec.KnownFields(true)
	err := dec.Decode(l)
	switch {
	case errors.Is(err, io.EOF):
		return nil, fmt.Errorf("expectations file %s is empty", source)
	case err != nil:
		return nil, fmt.Errorf("expectations file %s: %w", source, withoutGoTypes(err))
	}
	if err := dec.Decode(&yaml.Node{}); !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("expectations file %s must contain only one YAML document", source)
	}
	if err := l.validate(); err != nil {
		return nil, fmt.Errorf("expectations file %s: %w", source, err)
	}
	return l, nil
}

// goType matches the Go type name at the end of a YAML decoder error.
var goType = regexp.MustCompile(` in type expect\.\w+`)

// withoutGoTypes removes Go type names from a YAML decoder error.
func withoutGoTypes(err error) error {
	invalid, ok := errors.AsType[*yaml.LoadErrors](err)
	if !ok {
		return err
	}
	return errors.New(goType.ReplaceAllString(strings.TrimPrefix(invalid.Error(), "yaml: construct errors: "), ""))
}

func (l *List) validate() error {
	var errs []error
	invalid := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if l.Runtime == "" {
		invalid("runtime is required: set it to the container runtime that the specs fail on")
	} else if _, err := cri.Get(l.Runtime); err != nil {
		errs = append(errs, err)
	}
	if l.Suite != "" && l.Suite != SuiteCRI {
		invalid("invalid suite %q: must be %s, or omitted for the Kubernetes e2e specs", l.Suite, SuiteCRI)
	}
	if !minorVersion.MatchString(l.Kubernetes) {
		invalid("invalid kubernetes version %q: must be a minor version such as v1.36", l.Kubernetes)
	}
	seen := map[string]bool{}
	for i, f := range l.Failures {
		name := fmt.Sprintf("%q", f.Spec)
		if strings.TrimSpace(f.Spec) == "" {
			name = fmt.Sprintf("failures[%d]", i)
			invalid("%s has no spec", name)
		} else if seen[f.Spec] {
			invalid("%s is listed twice", name)
		}
		seen[f.Spec] = true
		if strings.TrimSpace(f.Reason) == "" {
			invalid("%s has no reason", name)
		}
		if u, err := url.Parse(f.Issue); err != nil || u.Scheme != "https" || u.Host == "" {
			invalid("%s: invalid issue %q: must be an https:// URL", name, f.Issue)
		}
	}
	for _, spec := range l.Flaky {
		if !seen[spec] {
			invalid("flaky spec %q is not among the failures", spec)
		}
	}
	return errors.Join(errs...)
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
