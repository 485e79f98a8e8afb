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
internal/ops/bundle
internal/store/bundlefmt       TestRoundTrip
internal/ops/cleanup
internal/cluster/clusterlock
internal/spec/kubeconfig       TestCheck/links_in_a_ring|TestModes|TestSymlinks|TestRemove$|TestPath|TestSave$
internal/ops/load              TestLoadRefuses/no_such_file
internal/spec/imagestream      TestLayoutOfLinks
internal/base/collect          TestShareQuota|TestWritesStayInDirectory
internal/evidence/logdump      TestExport$
internal/ops/pool
internal/store/etcddb
internal/store/snapshotfmt     TestFileIsPrivateAndNeverReplaced|TestRefusals
node-image/cache               TestPruneCountsFreedBytes
'

status=0
while read -r package unix_only; do
	[[ -n $package ]] || continue
	[[ $(go env GOOS) == windows ]] || unix_only=
	go test -skip "$unix_only" "$@" "./$package" </dev/null || status=1
done <<<"$rows"
exit "$status"
