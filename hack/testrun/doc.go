// Command testrun runs kluster's own tests for the Makefile, and records how long they take. It
// must run in the repository's root. See docs/testing.md.
//
// # Options
//
//   - "NAME=crashes ARGS='-every N'": Runs every Nth case. All cases take several hours on 2 cores. Those of
//     "upgrade" take about four minutes each, and can exceed its five-minute timeout on an overloaded host.
//     The crash hooks are in hack/crashable, not in kluster itself.
//   - "NAME=crashes ARGS='-passed /path/to/file'": Records the cases that pass, so that the next run
//     continues from there.
//   - "NAME=crashes ARGS='-ginkgo.focus repeated -kill-at readiness,verdict'": Kills the repeated swaps and
//     upgrades only before these steps.
//   - "NAME=runtimes ARGS='-ginkgo.focus breakage -breakage-runs 3'": Swaps each migration of the breakage
//     table three times.
//   - "NAME=reset ARGS='-nodes 3 -rounds 20 -ginkgo.seed 1'": Configures the property test.
//   - "NAME=reset ARGS='-without init-clone,standby -reset-timeout 1m'": Leaves rows out of the workload
//     table, and limits its resets. Both help with a binary that fails.
//   - "NAME=pool ARGS='-reference-leases 40 -reference-runtime cri-o'": Configures the comparison with a new
//     cluster (default: 20 leases on containerd). -ginkgo.seed selects the tests.
//   - KLUSTER_KEEP=1: Keeps the clusters.
//   - KLUSTER_EVIDENCE: The directory for the logs of failed specs.
//   - KLUSTER_ENGINE_TIMES=1: Runs each restart in the "hostfailures" suite once instead of ten times.
//   - KLUSTER_TEST_IMAGE: The node image that the "nodeimage" suite checks.
//   - KLUSTER_TEST_NODES_IMAGE: A node image with containerd and CRI-O for the "nodes" suite.
//
// The "gate" specs share two clusters, with one and three nodes, from a pool that the run deletes at its end.
// harness.Lease returns one, freshly reset.
package main
