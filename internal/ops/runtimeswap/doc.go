// Package runtimeswap replaces the container runtime of running nodes, one node at a time.
//
// containerd records only that some client has called CRI v1alpha2, so the warning about that API names every
// workload that mounts its socket. Afterwards, those whose logs show containerd's refusal are broken, and the
// others are not checked.
//
// For a broken workload, kluster compares its container's capabilities, seccomp profile, resource limits,
// sysctls, mounts, "VOLUME" mounts, marker files and cgroup name. The losses that fit the container's error
// are listed under the workload, and all other differences once. kluster reads them from /proc, so they
// include what the process changed itself. For a container that has exited, it briefly runs a "pause" pod
// with the same security context in kube-system.
//
// # The user's settings
//
// The user's settings apply again after a swap back or a rollback. kluster generates config.toml, daemon.json
// and crio.conf for each combination of container runtime and OCI runtime, so an edit of one of them returns
// with the same combination and version. Meanwhile it is stored in /etc/kluster/edits. A reset keeps the
// edits that its checkpoint has, and undoes newer ones.
//
// On a node from an earlier release, an edit does not return if the node restarts during the swap. It is then
// in FILE.bak. kluster always rewrites the files for its own mirrors, which say so in their first line.
//
// A drop-in that replaces containerd's ExecStart turns kluster's own settings off.
//
// A swap away from Docker Engine stops the containers that run outside pods, and removes Docker's bridges and
// iptables rules. Those containers and their networks are available again after a swap back. A reset does not
// remove them.
//
// # Trial pulls
//
//   - Each tag keeps its build. If a pull brings another one, kluster moves the tag back at once and removes
//     that build. A runtime does not download the layers that it already has.
//   - Loaded and preloaded images are not pulled. With CRI-O, kluster recognizes pulled images by the
//     kubelet's records, or before Kubernetes v1.35 by their digests. With a CRI-O from an earlier kluster
//     release, pulls are not checked.
//
// # Stored formats
//
// /var/lib/kubelet/kluster/pulls.json, version 1, lets a swap check registries. Its "images" map the names of
// pulled images to their IDs, and the keys of "lostAccess" are the pulls that a swap has lost: an image, and
// the NAMESPACE/NAME of each pull secret, separated by spaces. A key from an earlier release is a repository.
// The values are not used.
//
// /etc/kluster/edits/PATH/DIGEST holds the user's edited copy of the runtime's configuration file PATH, so
// that it returns after a swap back. DIGEST is the SHA-256 of the text that kluster had generated.
// /etc/kluster/written.json names the "Runtimes" and the "Version" of that text. The agent writes it and
// /etc/kluster/containerd-needs.json at each boot, if the manifest sets "keepsUserConfig".
//
// /var/lib/kubelet/kluster/stores/cri-o holds CRI-O's preloaded images after a swap from an image without
// them. Its large layers are symlinks into the node image, or into kluster-layers in the old runtime's
// directory.
package runtimeswap
