// Package runner runs a compiled Ginkgo suite on the host and produces a report.
//
// Events are appended to a journal as they occur, and the report is built from the journal alone.
// An interrupted run can therefore be reported and resumed, even if the runner was killed.
//
// The runner reads each result from the suite's log as it appears. When the suite exits, Ginkgo's
// JSON report completes and corrects those results, and adds the failures outside the specs.
//
// This package is not an API: it changes without notice.
package runner
