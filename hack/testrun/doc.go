// Command testrun runs kluster's own tests for the Makefile, and records how long they take. It
// must run in the repository's root. See docs/testing.md.
//
// It passes the variables of package test/internal/harness on to the suites, and also these:
//
//   - KLUSTER_TEST_IMAGE: The node image that the "nodeimage" suite checks.
//   - KLUSTER_TEST_NODES_IMAGE: A node image with containerd and CRI-O for the "nodes" suite.
//
// The "gate" specs share two clusters, with one and three nodes, from a pool that the run deletes at its end.
// harness.Lease returns one, freshly reset.
package main
