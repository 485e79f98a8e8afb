// Package build builds node images from pinned inputs (a nodeimage.Recipe). Each layer is cached
// by a hash of its inputs, and the image's labels list what it contains. The package also builds
// the files that Kubernetes e2e suites and add-ons need.
//
// It never calls a container engine directly: commands that need a container run in a Sandbox that
// the caller provides.
//
// This package is not an API: it changes without notice.
//
// The build containers use no network and no bind mounts, so assembly also works when Docker is remote or in
// a VM.
//
// Preloaded images have upstream's files and configuration, but a different manifest digest, because their
// layers are stored uncompressed. They keep upstream's image ID unless a layer deletes files, in which case
// kluster applies the deletions in advance.
//
// Every node has busybox, for kluster's DNS probe and the volume provisioner. agnhost is preloaded only in
// conformance images and source builds; other nodes pull it, and "kluster e2e run" loads it.
//
// Each large binary and each image store has its own directory, provided by a single layer. Upgrades and
// runtime swaps therefore copy only that layer.
//
// On fuse-overlayfs, kluster mounts the image stores directly from Docker's data directory, because overlayfs
// on top of FUSE can deadlock.
//
// A server archive needs kubernetes/version or kube-apiserver.docker_tag, and the seven Kubernetes binaries
// in kubernetes/server/bin. If a binary exists only as an image archive, such as kube-apiserver.tar, kluster
// takes it from there, but does not use the rest of that image. A download is verified against URL.sha512 if
// that file exists. If the server answers 403 or 404 for it, kluster warns and continues.
package build
