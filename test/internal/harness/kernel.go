package harness

import (
	"context"

	"github.com/onsi/ginkgo/v2"
)

// strictNft wraps nft, and rejects rules that rewrite a header.
const strictNft = `#!/bin/bash
[[ ${*: -1} == - ]] || exec /usr/sbin/nft "$@"
rules=$(cat)
if [[ $rules =~ (dscp|addr|port)\ set ]]; then
	echo "Error: Could not process rule: Operation not permitted" >&2
	exit 1
fi
exec /usr/sbin/nft "$@" <<<"$rules"
`

// RefuseHeaderWrites makes the nodes behave like rootless ones on a kernel with Linux commit
// 968cc2c96390, until the spec ends.
func RefuseHeaderWrites(ctx context.Context, c *Cluster) {
	ginkgo.GinkgoHelper()
	const wrapper = "/usr/local/sbin/nft"
	for _, n := range c.Nodes(ctx) {
		c.MustExec(ctx, n.Name, "sh", "-ec", `printf %s "$1" >"$0"; chmod +x "$0"`, wrapper, strictNft)
		ginkgo.DeferCleanup(func(ctx context.Context) { c.MustExec(ctx, n.Name, "rm", wrapper) })
	}
}
