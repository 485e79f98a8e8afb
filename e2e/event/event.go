// Package event defines what the runner reports about a spec. The runner appends the events to
// events.jsonl, so that an interrupted run can be reported and resumed.
//
// This package is not an API: it changes without notice.
package event

import "time"

// Kind is the type of an event.
type Kind string

// Event kinds.
const (
	// Start is sent when a spec starts.
	Start Kind = "start"
	// Failing occurs only in the journals of earlier releases, between Start and End.
	Failing Kind = "failing"
	// End is sent when a spec finishes. The event has State and Seconds. If the spec did not pass, it
	// also has Message, Location and Output.
	End Kind = "end"
)

// Event is the start or the end of a spec.
type Event struct {
	Time time.Time `json:"time"`
	Kind Kind      `json:"kind"`
	// Proc is the Ginkgo parallel process number, starting at 1. It is 0 if unknown.
	Proc int `json:"proc"`
	// Spec is the full spec name, without the suite description.
	Spec   string   `json:"spec"`
	Labels []string `json:"labels,omitempty"`
	// State is the Ginkgo state: passed, failed, skipped, pending, panicked, timedout, interrupted
	// or aborted.
	State   string  `json:"state,omitempty"`
	Seconds float64 `json:"seconds,omitempty"`
	// Message is the failure message or the skip reason.
	Message  string `json:"message,omitempty"`
	Location string `json:"location,omitempty"` // FILE:LINE of the failure
	// Output is the last 256 KiB of the spec's output.
	Output string `json:"output,omitempty"`
	// Namespaces are those that the Kubernetes e2e framework dumped when the spec did not pass.
	Namespaces []string `json:"namespaces,omitempty"`
	// RunID, if set, is the value of the "e2e-run" label on the spec's namespaces.
	RunID string `json:"runID,omitempty"`
}
