// Package etcdgate keeps etcd's members from waiting for each other when their nodes boot together.
//
// A member opens its peer port, asks each peer for the hash of its data, and answers only after that. Members
// that start within a second therefore wait seven seconds for each peer, and compare nothing. A refused
// connection ends such a request at once, as if the peer's machine were still booting. A member that starts
// later compares its data with those that have passed.
package etcdgate

import (
	"bytes"
	"context"
	"net"
	"os"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	manifest = nodespec.ManifestsDir + "/etcd.yaml"
	// metricsPort is the first port that etcd opens after its check.
	metricsPort = "2381"
	table       = "inet kluster-etcd-gate"
	pollEvery   = 50 * time.Millisecond
	peerPort    = 2380
	longest     = 30 * time.Second
)

// IsNeeded reports whether this node's etcd is about to start, and will show when it has passed its check.
func IsNeeded(ctx context.Context) bool {
	text, err := os.ReadFile(manifest)
	return err == nil && bytes.Contains(text, []byte(":"+metricsPort)) && !hasPassed(ctx)
}

// Close refuses connections to the peer port.
func Close(ctx context.Context) error {
	return nft.Apply(ctx, nft.Refuse(table, peerPort, longest))
}

// Open waits until the local etcd has passed its check or ctx is done, and then ends the refusals.
func Open(ctx context.Context) error {
	waiting, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for !hasPassed(waiting) {
		if !wait.For(waiting, pollEvery) {
			break
		}
	}
	return nft.Apply(context.WithoutCancel(ctx), nft.Without(table))
}

func hasPassed(ctx context.Context) bool {
	for _, host := range []string{"127.0.0.1", "::1"} {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(host, metricsPort))
		if err == nil {
			conn.Close()
			return true
		}
	}
	return false
}
