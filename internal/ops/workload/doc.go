// Package workload measures a cluster's workloads before a change, and says afterwards which of them work,
// are broken or were not tested. docs/runtimes.md says what that promises.
//
// Before a swap or an upgrade, a Ready container that crashed less than a minute after its last start must
// outlive that run. Its workload is not tested only if it crashes again meanwhile.
//
// # When a pod has failed
//
//   - A repeated crash: At its third crash, or its fifth if it crashed now and then before. A Job has failed
//     at its second failed run, or at its first if it does not retry.
//   - A lasting error, such as "FailedMount", "ImagePullBackOff", "Unschedulable" or a node that does not
//     respond: After 20 seconds, or up to two minutes if Kubernetes is backing off.
//   - A phase that does not end: After a minute, plus twice the time that the phase took before. The phases
//     are an init container that runs, and a main container that lacks its port or fails its probe. A pod
//     whose containers are not created gets two more minutes, and any time that a pull takes.
//   - A lost socket: At once, if the pod mounted the socket or a directory of the container runtime, and now
//     mounts no socket of a runtime that accepts connections.
//
// A client may be waiting for its database, so these times start again whenever a node or another pod comes
// back, and only a later crash counts.
//
// # Limits
//
//   - Ports from 32768 to 60999 count only if a container or Service names them. Another unnamed port that is
//     missing causes a warning if the pod still has any. A port that is newly bound to loopback counts as
//     missing.
//   - Ports and liveness probes are not compared for the system workloads, for gRPC probes, or if kluster
//     could not measure first: after Docker has restarted the nodes, in a cluster that is created from a
//     snapshot, or on a node from an older release whose agent no command has updated.
//   - After a swap or an upgrade, a Ready container gets a warning if it keeps repeating an error that is not
//     in the first 64 KiB or the last 500 lines of its earlier log. That takes three occurrences, and a
//     silence that is no longer than their interval. kluster reads the logs of two pods per workload.
//
// If the PodDisruptionBudget of a workload blocks the next drain until the workload has failed or the time is
// up, the command stops there with the verdict. It exits with status 3, or 4 with --exit-code=false.
//
// A cluster that is created from a snapshot gives its pods until --timeout, unless they are missing, cannot be
// scheduled or have failed for good.
//
// # From one command to the next
//
// If a swap or an upgrade is killed, the next one continues with its baseline, and gives the verdict that the
// first would have given. It does not list the container settings that changed on nodes that were already
// swapped. "start" uses the baseline that "stop" has stored. Without one, it expects only the pods that are
// older than their node's boot.
//
// A swap or an upgrade also stores the baseline of each workload that is broken, has a warning or was not
// tested. The next one compares with that baseline, even if it changes no node. So a workload stays broken
// until it works, and is then listed as "working again". kluster forgets the baseline when the workload is
// deleted, or the spec of its pods changes. A reset keeps it, and a snapshot does not.
package workload
