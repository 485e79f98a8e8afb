// Package bundlefmt reads and writes bundles. A bundle is a single file with everything needed to
// create clusters and run e2e specs on a host that has only a container engine.
//
// A bundle is a tar archive that is also an OCI image layout. Its members are, in order:
//
//	kluster.json     the table of contents; first, so that an unsuitable bundle is rejected early
//	kluster          the kluster binary, uncompressed, so that another host can get it
//	                 with "tar -xf BUNDLE kluster" and load the rest
//	oci-layout       as defined by the OCI image specification
//	blobs/sha256/X   deduplicated, zstd-compressed layers and files; configs; manifests
//	index.json       the images by name ("org.opencontainers.image.ref.name"), and the
//	                 build cache directories, as OCI artifacts with one layer per file
//	SHA256SUMS       the checksum of every other member, in "sha256sum -c" format
//
// Layer annotations hold the name, octal mode and uncompressed size of each cached file.
//
// The format is at version 1. In index.json, images are named by org.opencontainers.image.ref.name, and files
// have the artifactType application/vnd.kluster.output.v1+json.
package bundlefmt
