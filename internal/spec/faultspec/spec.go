package faultspec

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/suggest"
)

// Spec is a request to inject a fault.
type Spec struct {
	Kind Kind
	// Nodes are the names of the target nodes. It is empty if Params has ParamPods.
	Nodes []string
	// For is the fault's duration. Zero selects the default for the fault kind.
	For time.Duration
	// Params are the fault's parameters, such as "delay". Omitted parameters get their defaults.
	Params map[string]string
}

// Complete applies defaults and validates the spec. It reports all problems in one usage error
// (exit status 2).
func (s Spec) Complete() (Spec, error) {
	info, err := Get(s.Kind)
	if err != nil {
		return s, usageError(err)
	}
	s.Params = maps.Clone(s.Params)
	if s.Params == nil {
		s.Params = map[string]string{}
	}
	if s.For == 0 && !info.Once {
		s.For = DefaultFor
	}
	return s, usageError(errors.Join(s.checkTargets(), s.checkFor(info), s.completeParams(info)))
}

func usageError(err error) error { return failure.With(err, failure.Exit(failure.CodeUsage)) }

func (s Spec) checkNodes() error {
	if len(s.Nodes) == 0 {
		return fmt.Errorf("fault %s requires at least one node", s.Kind)
	}
	var errs []error
	for i, name := range s.Nodes {
		errs = append(errs, checkName(name))
		if slices.Contains(s.Nodes[:i], name) {
			errs = append(errs, fmt.Errorf("node %q is listed twice", name))
		}
	}
	return errors.Join(errs...)
}

func (s Spec) checkFor(info Info) error {
	switch {
	case s.For == 0 && info.Once:
		return nil
	case s.For < info.AtLeast() || s.For > Longest:
		return fmt.Errorf("invalid duration for fault %s: must be from %v to %v, got %v", s.Kind, info.AtLeast(), Longest, s.For)
	}
	return nil
}

// completeParams validates s.Params and adds the defaults.
func (s Spec) completeParams(info Info) error {
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(s.Params)) {
		if !slices.ContainsFunc(info.Params, func(p Param) bool { return p.Name == name }) {
			errs = append(errs, fmt.Errorf("fault %s has no parameter %q%s", s.Kind, name, info.didYouMean(name)))
		}
	}
	for _, p := range info.Params {
		value, given := s.Params[p.Name]
		switch {
		case !given && p.Needed:
			errs = append(errs, fmt.Errorf("fault %s requires the %s parameter, one of: %s", s.Kind, p.Name, strings.Join(p.Words, ", ")))
		case !given && p.Default != "":
			s.Params[p.Name] = p.Default
		case given:
			if err := p.check(value); err != nil {
				errs = append(errs, fmt.Errorf("%s %q: %w", p.Name, value, err))
			}
		}
	}
	return errors.Join(errs...)
}

func (i Info) didYouMean(name string) string {
	var known []string
	for _, p := range i.Params {
		known = append(known, p.Name)
	}
	if near := suggest.Nearest(name, known); near != "" {
		return fmt.Sprintf("; did you mean %q?", near)
	}
	return ""
}

func (p Param) check(value string) error {
	if p.Words != nil && !slices.Contains(p.Words, value) {
		return fmt.Errorf("must be one of: %s", strings.Join(p.Words, ", "))
	}
	if p.Check != nil {
		return p.Check(value)
	}
	return nil
}

// nodeName matches a valid node name. It only rejects bad input early. Security does not depend on
// it, because only the names of existing nodes are used in packet filter rules and commands.
var nodeName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`)

func checkName(name string) error {
	if !nodeName.MatchString(name) {
		return fmt.Errorf("invalid node name %q", name)
	}
	return nil
}

// Names splits a comma-separated list.
func Names(list string) []string {
	if list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

func checkNames(list string) error {
	var errs []error
	for _, name := range Names(list) {
		errs = append(errs, checkName(name))
	}
	return errors.Join(errs...)
}

// maxCPUs is an upper bound that is far above the CPU count of any host.
const maxCPUs = 4096

func checkCount(value string) error {
	if n, err := strconv.Atoi(value); err != nil || n < 1 || n > maxCPUs {
		return errors.New("must be an integer from 1 to 4096")
	}
	return nil
}

func checkSize(value string) error {
	_, err := Size(value)
	return err
}

// Size parses a Kubernetes quantity such as "512Mi" into bytes.
func Size(value string) (int64, error) {
	q, err := limit.Quantity(value)
	if err != nil || q.Sign() <= 0 {
		return 0, errors.New(`must be a positive size such as "512Mi"`)
	}
	return q.Value(), nil
}
