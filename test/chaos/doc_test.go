// Package chaos_test injects faults into a cluster of three control planes, one table row at a time, while
// clients read and write through the load balancer and each API server. The recorded history must be
// linearizable; timings go into the report in bin/chaos.md. A second cluster runs alongside and must not be
// affected.
//
// Environment variables, in addition to those of package harness:
//
//	KLUSTER_CHAOS_STEADY    how long clients run before and after each fault; 30s by default
//	KLUSTER_CHAOS_RUNTIME   the container runtime of the nodes
//	KLUSTER_CHAOS_BALANCER  the API load balancer
//
// A test fails if:
//
//   - porcupine finds that the clients' history is not linearizable: an acknowledged write was lost, or a
//     read returned stale data.
//   - etcd had two leaders in one term, or a write was acknowledged without a quorum.
//   - Pods that the fault should not affect restarted or stopped responding for over 2 seconds, or the fault
//     left something behind.
//   - Anything outside the cluster changed: other containers, packet filter rules, queues, routes or links.
//
// Each value is written once and names the value that it replaces. The checker can therefore determine which
// unanswered writes took effect, which keeps the check fast.
package chaos_test
