// Package ordinary is the table of small, ordinary workloads that the suites share. Each row has a habit of
// popular Helm charts, and an answer that its user sees.
//
//   - db-no-volume: Stores its data in the container's writable layer.
//   - db-image-volume: Stores its data in an image "VOLUME".
//   - db-pvc: A StatefulSet with a PVC.
//   - db-emptydir: Stores its data in an "emptyDir".
//   - db-fsgroup: The same with an "fsGroup". It refuses a data directory whose mode is not 0700.
//   - client: Exits when it loses its connection to db-pvc.
//   - no-probes: Has no probes, and reads a ConfigMap once.
//   - liveness-only: Has only a liveness probe.
//   - slow-start: Listens after eight seconds, and has no probes.
//   - init-clone: Its init container needs an empty "emptyDir", to which the server then adds data.
//   - init-address: Its init container writes the pod's IP in three spellings to an "emptyDir" in memory.
//   - copied-build: Copies its build to an "emptyDir", unless a copy exists.
//   - log-emptydir: Logs to an "emptyDir" every second.
//   - pid-file: Writes a PID file, an access log and a heartbeat file outside volumes.
//   - standby: Is never Ready.
//   - cronjob: Runs every minute. Its answer is its schedule and its failed Jobs.
//   - latest: Pulls a :latest from the local registry.
//   - agent: A DaemonSet in kube-system, whose field manager is neither kubectl nor Helm.
//   - pinned: Has a PodDisruptionBudget, a slow init container and at most one replica on each node.
//   - leader: Renews a Lease. Its init container creates or touches a database in an "emptyDir".
//   - webhook: Its init container writes a new CA to an "emptyDir", and to a ConfigMap.
//   - copied-ca: The same, but its init container first copies a file with its old time, as "cp -a" does.
//   - unpacked-address: Its init container unpacks old files, as tar does, and writes the date and the pod's IP.
//   - in-memory: Keeps what a test sends in memory.
//   - var-cache: Keeps what a test sends in "/var/cache".
//   - renders-config: Its entrypoint writes the date and the pod's IP to a file outside volumes.
//   - large-emptydir: Fills an "emptyDir" that is too large to save when it starts.
//   - finished-job: A Job that has completed.
//   - dies-after-ready: Needs SYS_CHROOT eight seconds after its start, so it breaks on CRI-O. Only
//     "runtimes" uses it.
package ordinary
