// Package release builds a release from a temporary clone and tests it the way users would use it.
//
// # Make targets
//
//   - release writes the release files to dist. It needs Linux, a tag and a clean work tree. TARGETS selects
//     platforms, as in 'linux/amd64 darwin/arm64', and IMAGES sets the binaries' default for KLUSTER_IMAGES.
//   - release-images builds this architecture's node images for VERSIONS, creates a cluster from each, pushes
//     them to IMAGES and pulls them without credentials. The default Kubernetes version also gets images with
//     CRI-O, cri-dockerd and containerd 1.7. It compiles only with KLUSTER_UPSTREAM=off.
//   - release-index publishes one multi-architecture image for each version. Run release-images on both amd64
//     and arm64 first.
//
// A tag such as v1.2.3-rc.1 creates a prerelease, and skips release-index.
//
// # Release files
//
//   - kluster_VERSION_OS_ARCH.tar.gz: The binary, man pages, shell completions and docs, for Linux, macOS and
//     Windows on amd64 and arm64.
//   - kluster_Linux_x86_64.tar.gz, kluster_Darwin_arm64.tar.gz, ...: The Linux and macOS archives, named
//     after "uname -s" and "uname -m" for use with releases/latest/download.
//   - kluster_VERSION_linux_ARCH.deb, .rpm: Linux packages.
//   - kluster_VERSION_OS_ARCH.cdx.json: A CycloneDX SBOM.
//   - checksums.txt: The SHA-256 of every other file.
//
// Every binary embeds kluster's node binaries for amd64 and arm64. share/doc/kluster/THIRD_PARTY_NOTICES
// contains the licenses of all Go modules in the CLI and the node binaries.
//
// # Node image tags
//
//   - v1.37.3-0123456789ab: The image that kluster pulls from KLUSTER_IMAGES. The suffix is a digest of the
//     image's inputs, so it differs by architecture and runtime.
//   - v1.37.3-amd64, v1.37.3-arm64: The most recently pushed image with the default runtime.
//   - v1.37.3: The latest release's multi-architecture image, for --image and "docker pull". Its layers use
//     zstd, so "docker pull" needs Docker 23 or later.
//
// Each node image lists its software and licenses in /usr/share/doc/kluster/THIRD_PARTY_NOTICES.
package release
