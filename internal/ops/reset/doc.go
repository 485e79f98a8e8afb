// Package reset saves checkpoints of a running cluster, compares the cluster with one, and returns the
// cluster to it.
//
// # Steps of a reset
//
//  1. Repair: start stopped nodes, clear faults, restore the nodes' files, and recover from a killed command.
//  2. Stop: suspend the controllers and the pods that must start again, and delete the new objects.
//  3. Restore: write the saved objects to etcd, once. Finalizers, webhooks and RBAC cannot block that,
//     objects keep their UIDs, and watchers get every change.
//  4. Start what was stopped.
//  5. Wait until the cluster equals the checkpoint, and its nodes, pods, Services and leaders are back.
//
// If the cluster still differs after ten seconds, kluster takes the hard path and restarts all pods that lose
// no files. If that does not help, the reset fails and names the controller, which usually runs outside the
// cluster. The next reset completes an interrupted one.
//
// The kubelet would replace a killed controller manager at once, and back off the next time. A reset therefore
// suspends it, and later removes its container while the kubelet is suspended, so that the kubelet never sees it
// exit. Pods are suspended too, and killed only after the objects are restored. A PID limit would not keep a
// killed pod down, because systemd lifts it on cgroup v2. Only a restart makes the kubelet forget a back-off, so a
// reset restarts it after a crash, and also if that is merely faster. To keep its UID, a pod is parked: it has no
// node until the kubelet has forgotten it. A killed reset leaves these states behind, and the next one recognizes
// them.
//
// A restarted pod gets its "emptyDir" data after its init containers. Until then, a file in place of each
// container's log directory keeps the kubelet from creating the container, which does not count as a restart.
// The reset then changes an annotation and changes it back, so that the kubelet tries again at once.
//
// A pod may exit because another one restarts, like a client that loses its database. It starts again in the
// same way, once the others are back. If a container still crashes three more times, the reset fails with its
// exit status and its last log line.
//
// A restarted pod may change objects. For example, a webhook can publish a new CA. Undoing that would break
// the pod, so kluster keeps such changes, and waits until there has been none for two seconds. It also keeps
// what other controllers, such as MetalLB, write in response. A change is kept only if RBAC allows one of
// those pods to make it.
//
// Later resets keep these changes too, until they restart the pod again. The checkpoint itself does not
// change.
//
// # emptyDir volumes
//
// Each node records whether only init containers have written an "emptyDir" (see package emptydirs). Such a volume
// is not saved, because they write it again. Any other one comes back whole, after the init containers and before
// the other containers start, unless one of the pod's image tags names another build.
//
// A new file stays only if it differs from the saved one in nothing but the pod's IP. The volume is "stale" if
// the saved data replaces another file with that IP. It is also stale if the data replaces any new file of a pod
// whose changes to objects the reset keeps.
//
// # Files that are not saved
//
// A checkpoint records checksums of the files outside volumes, and in the "emptyDir" volumes that it lacks. Logs,
// caches, PID files and heartbeats do not count. A pod that has other files restarts only if they have changed, or
// if an earlier restart has brought them back. It does not restart for binary files that it keeps changing while
// no test runs, but a pool then replaces the cluster.
//
// # What is not compared
//
//   - resourceVersion is opaque, and only increases.
//   - managedFields and the timestamps in a status change on an idle cluster too.
//   - What Kubernetes computes follows from the other objects, so a reset only waits until it is ready again.
//   - Events and the Jobs of a saved CronJob appear at any time. New ones are deleted.
//   - Any replica can hold a Lease. Those of restarted holders are released, if the holder's identity starts
//     with its pod's host name.
//   - Restoring the address records of Calico, Cilium and MetalLB would hand out addresses that are in use.
//   - What expires, such as a bootstrap token or a Job with a TTL, is not brought back.
//
// # Limits
//
//   - For a gRPC readiness probe, or a command with $(VARIABLE), a reset relies on the pod's status, which
//     lags.
//   - Restarted pods start together. A pod that exits while its database is unavailable can therefore restart
//     a few times, as it does on a new cluster.
//   - kluster finds the pods that write to the API from the RBAC rules of their ServiceAccounts. If a
//     restarted pod writes with other credentials, the reset fails. If a client outside the cluster changes
//     an object while an operator restarts, kluster attributes the change to the operator, and keeps it.
//   - kluster cannot see the files and ports of a pod in gVisor or Kata, so it cannot tell what a restart loses.
//   - A Job's pod must be able to run again, so its files are not checked after a restart.
//   - A pod that keeps running keeps what it read from a ConfigMap or Secret that a test changed and changed back.
//   - A node keeps the proofs of the ten snapshots that were saved or restored last. Without one, "snapshot restore"
//     copies every volume, and restarts only changed pods.
//   - If a node mounts a volume's path, or a path inside it, from the host, checkpoints and snapshots skip
//     that volume, with a message.
//   - A client may notice only after a reset that its server has restarted. If it then exits, the kubelet
//     restarts it.
//
// # Stored format
//
// A version 1 checkpoint is the file /var/lib/kubelet/kluster-checkpoints/NAME.checkpoint on the first
// control plane node, readable only by root. Its first line is the output of "kluster checkpoint -o json".
// The rest has the format of "etcdctl snapshot save". Each node stores its volumes as tar archives under
// volumes/ID in the same directory. While a reset is unfinished, empty files in
// /var/lib/kubelet/kluster-reset name the volumes that it has yet to restore.
//
// The optional "notReady" of the first line lists the conditions that were not met then. A reset does not wait for them.
//
// Each node stores its configuration files under config/ID/root. The file config/ID/index marks that copy as
// complete. Without it, a reset does not restore those files. A runtime swap updates those files, and appends
// "swapped ID RUNTIME OCI NEW-RUNTIME NEW-OCI" to config/ID/swaps.
//
// config/ID/proof.json, version 1, describes the node when it last equaled the checkpoint: its "containers"
// with their readiness probes, its "images" by tag, and fingerprints of its volumes, both "pristine" and
// after their pods had "started". Its optional fields describe the time of the checkpoint: the image "builds"
// that wrote its data, the ports of the user's "pods", and the kubelet's "pulls". "withoutLogs" is like
// "started", but ignores logs. Without the file, a reset compares containers with the saved pods' status, and
// treats volumes as changed. A checkpoint that has "emptyDirLimit" lists each node's "emptyDirs", whose
// archives are with the other volumes.
//
// config/ID/files.json, version 1, lists the user's "containers", and each unsaved emptyDir with its "dir". Each
// has checksums of its files, both as "saved" and after it last "started", the paths that it wrote during its
// "startup", and those that it keeps "busy".
//
// A snapshot has these two files too, with an ID of the form "snapshot-HASH".
//
// NAME.work holds what restarted pods wrote during the last reset. It is one line of JSON with a "version",
// the "checkpoint" ID, and "objects": base64 etcd values by key, or "null" for a deleted object.
package reset
