// Package event defines the messages that a running suite sends to the runner: one JSON object per
// line over a Unix socket, with one connection per parallel suite process. The runner appends every
// line to events.jsonl, so that an interrupted run can be reported and resumed.
//
// The sender is in e2e/suite. It is compiled with the Kubernetes test packages and cannot import
// this package, so a test keeps the two definitions in sync.
package event

import "time"

// SocketEnv is the environment variable that holds the path of the runner's socket. If it is unset,
// the suite sends no events.
const SocketEnv = "KLUSTER_E2E_SOCKET"

// Kind is the type of an event.
type Kind string

// Event kinds.
const (
	// Start is sent when a spec starts.
	Start Kind = "start"
	// Failing is sent after a spec fails and before it cleans up. The suite waits up to a minute
	// for Ack so that the runner can collect evidence.
	Failing Kind = "failing"
	// End is sent when a spec finishes. The event has State and Seconds. If the spec did not pass, it
	// also has Message, Location and Output.
	End Kind = "end"
)

// Event is one message from the suite.
type Event struct {
	Time time.Time `json:"time"`
	Kind Kind      `json:"kind"`
	// Proc is the Ginkgo parallel process number, starting at 1.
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
	// RunID is the value of the "e2e-run" label on the namespaces that this process created. Only the
	// Kubernetes e2e suite sets it.
	RunID string `json:"runID,omitempty"`
}

// Ack is the line that the runner sends in reply to a Failing event.
const Ack = "ok\n"
