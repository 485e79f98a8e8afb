// Package fault injects faults into a cluster's nodes, load balancers and pods, and undoes them.
//
// A guard, which is a background kluster process, reverts "kill" and "pause". If the guard is killed, the
// next kluster command does. All other faults are reverted by a systemd timer that the node sets first, or by
// a restart of the node. "kluster fault list" shows "by guard" or "by node".
//
// "kluster stop", "start", "restart", "pause" and "resume" first end any guarded faults on the affected
// nodes. If you start or stop a node yourself, kluster leaves it in that state.
//
// A packet that passes a NodePort loses its sender's address. For a fault of pods, each node therefore
// watches its own pods, tags their packets with a DSCP bit, and drops or delays tagged packets to the other
// side.
//
// # Limits
//
//   - A static pod that kill-process kills repeatedly goes into CrashLoopBackOff: the kubelet waits 10, 20,
//     40 seconds and longer between restarts.
//   - A fault between pods overwrites one of the six DSCP bits per direction in all pod traffic. Three
//     two-way faults can therefore be active at a time. "latency" uses one bit, and other faults against the
//     API server use none.
//   - Since Linux commit 968cc2c96390, nodes of a rootless engine or with userns-remap cannot set those bits.
//     A fault there knows its peer pods by the addresses that they had when it started, misses traffic
//     through NodePorts and LoadBalancers, and warns about both.
//   - While a selected pod starts, other new pods on its node are affected too, until they report their IPs.
//     A node that cannot reach the API server misses label changes.
//   - UDP senders on an isolated node get "operation not permitted".
package fault
