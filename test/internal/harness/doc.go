// Package harness holds the helpers shared by kluster's own Ginkgo suites. It runs the real kluster
// binary, accesses clusters with client-go, and inspects and disrupts their containers through the
// container engine.
//
// The suites are black-box tests: specs observe only the command line, the Kubernetes API and the
// container engine. A spec either leases a cluster from the run's private pool, or creates one whose
// name starts with "it-" and ends with random digits. Nothing else is touched.
//
// Environment:
//
//	KLUSTER_INTEGRATION=1  run the suites; they are skipped otherwise
//	KLUSTER_BIN            the binary under test (default: bin/kluster in this module)
//	KLUSTER_TEST_RUN       hex digits that distinguish this run's clusters from those
//	                       of other runs on the same engine
//	KLUSTER_TEST_POOL      directory of a pool that several suites share, and that the
//	                       caller deletes (default: a pool for this suite alone)
//	KLUSTER_TEST_SEED      samples the matrices, and orders the specs (default: 1)
//	KLUSTER_TEST_MATRIX    "all" runs every case of the matrices
//	KLUSTER_TEST_LIMITS=1  fail the specs that exceed a time limit
//	KLUSTER_KEEP=1         keep the clusters for debugging
//	KLUSTER_EVIDENCE       directory for the logs of failed specs
//	                       (default: kluster-evidence in the temporary directory)
package harness

import "github.com/onsi/ginkgo/v2"

// Spec labels. A spec without a label runs only in the release level (see docs/testing.md).
var (
	// Gate adds a spec to every level. It should use Lease instead of creating a cluster.
	Gate = ginkgo.Label("gate")
	// Change adds a spec to the change level, as a part of a feature's journey.
	Change = ginkgo.Label("change")
	// ByName takes a spec out of all levels. docs/testing.md must give the reason.
	ByName = ginkgo.Label("by-name")
	// Bench marks a benchmark, which only "make bench" runs.
	Bench = ginkgo.Label("bench")
	// Timed marks a spec that calls WithinLimit, so that the benchmarks can select it.
	Timed = ginkgo.Label("timed")
)
