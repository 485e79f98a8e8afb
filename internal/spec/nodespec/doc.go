// Package nodespec defines the contract between kluster and the node image: labels, paths, ports,
// the configuration that a node reads at boot, and the image manifest. It contains no logic beyond
// encoding.
//
// # Stored formats
//
// /etc/kluster/components.json lists the local builds. It has a "version", and the "name", "source", "digest"
// and optional "handler" of each of its "components". The binaries are in
// /var/lib/kubelet/kluster/components/bin. Replaced pods mount that directory at the front of their "PATH".
//
// /etc/kluster/devices.json has a "version", and the "name" and either "paths" or "cdi" names of each of its
// "resources".
//
// A node's configuration has the optional "dockerPatches" and "crioPatches", and a snapshot's record has them
// too. They need an image whose manifest sets "patchesAllRuntimes". The optional "runtimePatchSources" has
// containerd's patches as you wrote them.
//
// A manifest's optional "userImages" lists the images of --preload. A binary of your own has the version that
// it reports, or "unknown".
//
// A node's manifest lists the runtime versions that you chose in "chosenVersions", and snapshots record them
// as NAME@VERSION. Earlier releases cannot restore such a snapshot.
package nodespec
