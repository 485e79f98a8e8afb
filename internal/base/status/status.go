// Package status reports the progress of long operations: as a live display on a terminal, or
// otherwise as one plain line per step. Each step shows its elapsed time and, if known, an estimate
// of the remaining time.
//
// Reporters and Steps are safe for concurrent use.
package status

import "time"

// Reporter receives the steps of a long operation.
type Reporter interface {
	// Start begins a step and returns a function that ends it. Repeated calls to that function are
	// ignored. name describes the step in a few words. estimate is the expected duration, or 0 if
	// unknown.
	Start(name string, estimate time.Duration) (done func(error))
	// Step is like Start, for a step that reports progress or has substeps.
	Step(name string, estimate time.Duration) Step
	// Note prints a message that stays on screen, unlike a progress line.
	Note(format string, args ...any)
}

// Step is a running step. Steps started on it are shown as its substeps.
type Step interface {
	Reporter
	// Progress reports how much of the work is complete, in any unit (such as bytes). The display
	// uses it to refine the estimated duration.
	Progress(done, total int64)
	// Detail sets a short description of the step's current activity.
	Detail(text string)
	// End ends the step. Repeated calls are ignored.
	End(err error)
}

// Discard is a Reporter and Step that prints nothing.
var Discard Step = discard{}

type discard struct{}

func (discard) Start(string, time.Duration) func(error) { return func(error) {} }
func (discard) Step(string, time.Duration) Step         { return discard{} }
func (discard) Note(string, ...any)                     {}
func (discard) Progress(int64, int64)                   {}
func (discard) Detail(string)                           {}
func (discard) End(error)                               {}

// Hidden returns a Step that prints no line of its own. It forwards notes and substeps to parent.
// If parent is a Step, it also forwards calls to Detail.
func Hidden(parent Reporter) Step { return hidden{parent} }

type hidden struct{ Reporter }

func (hidden) Progress(int64, int64) {}
func (h hidden) End(error)           { h.Detail("") }

func (h hidden) Detail(text string) {
	if parent, ok := h.Reporter.(Step); ok {
		parent.Detail(text)
	}
}
