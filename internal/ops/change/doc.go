// Package change is the one way in which commands change a running cluster. Run checks the cluster's state,
// locks it, recovers from unfinished commands and gives the verdict on the workloads. Roll takes nodes out of
// service one at a time, and keeps a record of that. The table in changespec says what each command disturbs.
//
// change.Run checks the cluster's state, and calls the command's Prepare hook, so that an image build does
// not hold the lock. It then takes the lock, recovers from an unfinished command and calls the command.
// Before its first change, the command calls Begin, which checks etcd's quorum, runs --check and finds out
// what works; Run fails a command that does not. Run then notes the disruption in the nodes' history, waits
// for the workloads and for the conditions of package ready, and returns the outcome.
//
// Swaps, upgrades and removals call change.Roll. For each node, it checks the PodDisruptionBudgets, cordons
// the node, checks etcd's quorum again while it drains the node, takes it out of the load balancer, runs the
// command's steps, and puts the node back. If a step fails, the runner in internal/base/steps undoes the
// earlier steps. Roll writes each node's state to the record of the change before it acts. If the undo fails
// too, or kluster is killed, that record tells the next command what to finish or undo.
//
// Checkpoints, resets and host ports take the same lock themselves, because they also run during a create.
// They call change.Recover first.
//
// The container NAME-lock, which never runs, is the cluster's lock. Its labels identify the holder, and a
// file in it stores its expiry time.
//
// Container labels are immutable, so a node's current configuration is stored in /etc/kluster/node.json.
// Operations write this file last.
//
// A command that drains nodes keeps a record until its verdict. The next command that changes the cluster,
// including "reset" and "checkpoint", first acts on that record. "start" does so once the nodes run, and
// "stop" and "pause" leave it for later. A pool replaces a cluster that has a record. A repeated swap or
// upgrade gives the verdict of an uninterrupted one.
//
// If a turn or its recovery fails and leaves the node out of service, the record has the cause. Each command
// tries to undo such a swap again, but only "upgrade" continues such an upgrade. Meanwhile, swaps and upgrades
// of anything else fail, and the other commands warn and continue.
//
// # Stored formats
//
// /var/lib/kubelet/kluster/change.json, version 1, is on each control plane node, and holds a record. The copy
// that was written last counts. An empty record stands for none, so that an older copy on a stopped node cannot
// come back. If a write was cut off, change.json.copy counts instead. The optional "notReady" lists the conditions
// that were not met before the command, so that the next one does not wait for them. An upgrade without the optional
// "startsPods" starts no test pod.
//
// Earlier releases marked a swap with /etc/kluster/changing and before-swap instead. kluster rolls such a
// node back.
//
// /var/lib/kubelet/kluster/workloads.json, version 1, is stored in the same way. It holds a storedBaseline: what
// the next swap or upgrade compares with.
package change
