// Package harness holds the helpers shared by kluster's own Ginkgo suites. It runs the real kluster
// binary, accesses clusters with client-go, and inspects and disrupts their containers through the
// container engine.
//
// The suites are black-box tests: specs observe only the command line, the Kubernetes API and the
// container engine. Everything that a suite creates has a name that starts with "it-" and ends with
// random digits, and the suite removes it. Nothing else is touched.
//
// Environment:
//
//	KLUSTER_INTEGRATION=1  run the suites; they are skipped otherwise
//	KLUSTER_BIN            the binary under test (default: bin/kluster in this module)
//	KLUSTER_TEST_RUN       hex digits that distinguish this run's clusters from those
//	                       of other runs on the same engine
//	KLUSTER_KEEP=1         keep the clusters for debugging
//	KLUSTER_EVIDENCE       directory for the logs of failed specs
//	                       (default: kluster-evidence in the temporary directory)
//
// Every change must pass the specs labelled Short. The rest are labelled Long.
package harness

import "github.com/onsi/ginkgo/v2"

// Spec labels. -ginkgo.label-filter=short selects the quick specs.
var (
	Short = ginkgo.Label("short")
	Long  = ginkgo.Label("long")
)
