// Package history defines what a node remembers since the last reset: the logs of containers that
// are gone, container exits, deleted API objects, and kluster's own disruptions. The node agent
// writes the history, and "kluster export logs" reads it.
//
// /var/lib/kubelet/kluster-history holds what the node keeps. "logs" has the layout of /var/log/pods.
// deleted.jsonl and journal.jsonl have one JSON object per line, with a Unix "time" and one of "deleted",
// "exit", "disruption", "blocked" (a packet that a network policy dropped) and "dropped". A "disruption"
// without "reach" applies to all containers. Each of the two files is rotated once, to the same name with the
// suffix .1. A reset deletes the logs and these files, and touches "reset". "recording" exists if the node's
// agent writes the history.
//
// On a control plane, "secrets" has lines with a "secret", which is one version as etcd stored it. Each
// existing Secret has a file in "secrets/current". A version that was replaced or deleted moves to
// secrets/earlier.jsonl, which is rotated and deleted like the other two. "secrets/listed" exists once the agent
// has read all Secrets.
//
// Until the next reset, each node keeps what Kubernetes deletes. At a limit, it drops the oldest first, and
// the summary says so.
//
//   - Logs of deleted pods and earlier containers, and rotated logs: 128 MiB, and 32 MiB per container.
//   - Deleted objects and events: 64 MiB. Control planes copy them from etcd's history, as they were before
//     their deletion began.
//   - Earlier versions of Secrets: 32 MiB.
//   - Container exits, dropped connections, faults and kluster commands: 8 MiB.
//
// With an external etcd, deleted objects and Secrets are not kept.
package history
