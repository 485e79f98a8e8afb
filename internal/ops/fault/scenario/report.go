package scenario

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Report is the result of a scenario run.
type Report struct {
	Scenario string        `json:"scenario"`
	Cluster  string        `json:"cluster"`
	Passed   bool          `json:"passed"`
	Seconds  float64       `json:"seconds"`
	Steps    []*StepReport `json:"steps"`
}

// State is the outcome of a step.
type State string

// The step states. A step is Skipped if the scenario ended before reaching it.
const (
	Passed      State = "passed"
	Failed      State = "failed"
	Interrupted State = "interrupted"
	Skipped     State = "skipped"
)

// StepReport is the result of a step.
type StepReport struct {
	Name  string `json:"name"`
	State State  `json:"state"`
	// Nodes are the targets of a fault step, and Fault is the fault ID.
	Nodes   []string      `json:"nodes,omitempty"`
	Fault   string        `json:"fault,omitempty"`
	Seconds float64       `json:"seconds"`
	Error   string        `json:"error,omitempty"`
	Steps   []*StepReport `json:"steps,omitempty"`
}

// Plan returns an initial report for each step, with the state Skipped.
func Plan(steps []Step) []*StepReport {
	var all []*StepReport
	for i := range steps {
		all = append(all, &StepReport{Name: steps[i].title(), State: Skipped, Steps: Plan(steps[i].Parallel)})
	}
	return all
}

func (s *StepReport) end(began time.Time, err error) {
	s.State, s.Seconds = Passed, seconds(began)
	if err == nil {
		return
	}
	s.State, s.Error = Failed, strings.TrimPrefix(err.Error(), s.Name+": ")
	if errors.Is(err, failure.ErrInterrupted) || errors.Is(err, context.Canceled) {
		s.State = Interrupted
	}
}

// seconds returns the seconds elapsed since the given time, rounded to two decimals.
func seconds(began time.Time) float64 {
	return math.Round(time.Since(began).Seconds()*100) / 100
}

// title returns the step's name, or a generated description if it has none.
func (s *Step) title() string {
	switch {
	case s.Name != "":
		return s.Name
	case s.Fault != nil:
		return s.Fault.title()
	case s.Clear:
		return "undo all faults"
	case s.Wait != nil && s.Wait.Until == nil:
		return "wait for " + s.Wait.For
	case s.Wait != nil:
		return "wait until " + s.Wait.Until.title()
	case s.Check != nil:
		return "check that " + s.Check.That.title() + optional(" within ", s.Check.Within) + optional(" for ", s.Check.During)
	}
	return fmt.Sprintf("%d steps in parallel", len(s.Parallel))
}

func (f *Fault) title() string {
	targets := strings.Join(f.Nodes, ", ")
	if f.Pods != nil {
		targets = "pods " + f.Pods.String()
	}
	return f.Kind + " " + targets + optional(" for ", f.For)
}

func optional(word, text string) string {
	if text == "" {
		return ""
	}
	return word + text
}

func (c *Condition) title() string {
	switch {
	case c.Pods != nil:
		return strings.TrimSpace("pods in "+c.Pods.Namespace+" "+c.Pods.Selector) + " are Ready"
	case c.Undone:
		return "all faults are undone"
	case c.Command != nil:
		return fmt.Sprintf("%s exits with status %d", c.Command.Args[0], c.Command.ExitCode)
	}
	for _, s := range c.selections() {
		if s.selectors != nil {
			return fmt.Sprintf(s.titleFormat, strings.Join(s.selectors, ", "))
		}
	}
	return "nothing"
}

// estimate returns the step's expected duration, or "" if it is unknown.
func (s *Step) estimate() string {
	if s.Wait != nil {
		return s.Wait.For
	}
	if s.Check != nil {
		return s.Check.During
	}
	return ""
}
