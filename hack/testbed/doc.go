// Command testbed runs a local fake of the servers that kluster downloads from, until interrupted.
// It serves binaries and images that were compiled from source:
//
//	go run ./hack/testbed [-listen ADDRESS] [-arch GOARCH] [-fault KIND:COUNT:REGEXP]... [PART...]
//
// It prints the environment variables that point kluster at it.
//
// The test bed replaces the internet in tests. It serves artifacts from the source build on loopback, in
// upstream's file and registry layouts. It passes Debian packages and Go modules through from the host's apt
// mirror and module cache. Its content comes from the component catalog, so new downloads are served
// automatically.
//
// Set the printed variables for the kluster under test. The test bed has the requirements of a source build,
// and keeps its artifacts in kluster's cache. It always serves the default node image; -help lists the other
// parts and the flags. The part "patch" restamps the default version as an unlisted release, to which
// "stable" and "latest" resolve.
//
// Parts such as containerd@1.7.36 and runc@1.2.6 serve those releases with checksum files as upstream's.
// runc's is signed with a test key that only a binary built by the "downloads" suite trusts; other binaries
// use the printed KLUSTER_PINS.
//
// "-fault 'stall:1:/kubelet$'" stalls the first matching request halfway. The other kinds are "truncate",
// "corrupt", "redirect", 404, 429 and 503.
//
// Unit tests start the same server with their own content by calling testbed.Start(t) from
// internal/testutil/testbed. testbed.NewProxy puts it behind an HTTP proxy, where it answers over TLS under
// upstream's host names and can refuse connections or fail handshakes. "LimitPulls" imitates Docker Hub's
// pull limit.
package main
