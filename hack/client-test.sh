#!/usr/bin/env bash
# client-test.sh [FLAG...] runs the unit tests of the packages that use files, locks and paths
# on the user's system. It is for macOS and Windows; the flags go to "go test".
set -euo pipefail
cd "$(dirname "$0")/.."

# Each row has a package, and the tests whose expectations hold only on Unix: file modes, symlinks,
# hard links, paths such as /tmp, and the text of errors.
rows='
internal/base/download
internal/base/host             TestResolve
internal/base/tarstream
internal/bundle
internal/bundle/bundlefmt      TestRoundTrip
internal/cleanup
internal/cluster/clusterlock
internal/kube/kubeconfig       TestCheck/links_in_a_ring|TestModes|TestSymlinks|TestRemove$|TestPath|TestSave$
internal/load                  TestLoadRefuses/no_such_file
internal/load/imagestream      TestLayoutOfLinks
internal/logs/collect          TestShareQuota|TestWritesStayInDirectory
internal/logs/logdump          TestExport$
internal/pool
internal/snapshot/etcddb
internal/snapshot/snapshotfmt  TestFileIsPrivateAndNeverReplaced|TestRefusals
node-image/cache               TestPruneCountsFreedBytes
'

status=0
while read -r package unix_only; do
	[[ -n $package ]] || continue
	[[ $(go env GOOS) == windows ]] || unix_only=
	go test -skip "$unix_only" "$@" "./$package" </dev/null || status=1
done <<<"$rows"
exit "$status"
