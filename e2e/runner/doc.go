// Package runner runs a compiled Ginkgo suite on the host and produces a report.
//
// Events are appended to a journal as they occur, and the report is built from the journal alone.
// An interrupted run can therefore be reported and resumed, even if the runner was killed.
//
// A suite built with kluster's TestMain (package suite) streams spec events while it runs. For any
// other suite, the runner reads the results from Ginkgo's JSON report after the suite exits.
package runner
