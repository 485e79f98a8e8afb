// Package runtimeswap replaces the container runtime of running nodes, one node at a time.
//
// containerd records only that some client has called CRI v1alpha2, so the warning about that API names every
// workload that mounts its socket. Afterwards, those whose logs show containerd's refusal are broken, and the
// others are not checked.
//
// For a workload that is broken or logs a new error, kluster compares its container's capabilities, seccomp
// profile, resource limits, sysctls, mounts, "VOLUME" mounts, marker files, /etc/mtab and cgroup name, and the
// container ID and image name in its status. A loss that matches the container's log line is a possible cause,
// and all other differences are listed once. kluster reads them from /proc, so they include what the process
// changed itself. For a container that has exited, it briefly runs a "pause" pod with the same security context
// in kube-system.
//
// # The user's settings
//
// kluster generates config.toml, daemon.json and crio.conf again for each combination of runtimes and versions,
// unless the user has edited the file. It then stays, and Docker Engine's containerd reads such a config.toml
// too. A node that boots without the file generates it again. In an edited crictl.yaml, a swap
// changes the socket. A reset keeps the edits that its checkpoint has, and undoes newer ones.
//
// A swap gives a node from an earlier release kluster's agent. kluster always rewrites the files for its own
// mirrors, which say so in their first line.
//
// A drop-in that replaces the ExecStart of containerd or Docker Engine turns kluster's own settings off.
//
// A swap away from Docker Engine stops the containers that run outside pods, and removes Docker's bridges and
// iptables rules. Those containers and their networks are available again after a swap back. A reset does not
// remove them.
//
// # Trial pulls
//
//   - Each tag keeps its build. If a pull brings another one, kluster moves the tag back at once and removes
//     that build. A runtime does not download the layers that it already has.
//   - An image that kluster has loaded or preloaded is not pulled, unless a pod's policy is Always. Package
//     load records their names. With a CRI-O from an earlier kluster release, pulls are not checked.
//
// # Stored formats
//
// /var/lib/kubelet/kluster/pulls.json, version 1, lets a swap check registries. The keys of "lostAccess" are the
// pulls that a swap has lost: an image, and the NAMESPACE/NAME of each pull secret, separated by spaces. A key
// from an earlier release is a repository. The values, and the "images" of earlier releases, are not used.
//
// /etc/kluster/edits/PATH/DIGEST holds an edited copy of the file PATH that an earlier release has replaced. The
// next swap puts it back. The agent writes /etc/kluster/containerd-needs.json and docker-needs.json at each boot.
//
// /var/lib/kubelet/kluster/stores/cri-o holds CRI-O's preloaded images after a swap from an image without
// them. Its large layers are symlinks into the node image, or into kluster-layers in the old runtime's
// directory.
package runtimeswap
