package recorder

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
)

// reconnectAfter is shorter than the time that an API server needs to start after etcd.
const reconnectAfter = time.Second

var errWatchEnded = errors.New("etcd ended the watch")

// Connector connects to an etcd member. It is called for each connection, because certificates are renewed.
type Connector func(context.Context) (*clientv3.Client, error)

// follower watches etcd. It always returns an error, which says why the watch ended.
type follower func(context.Context, *clientv3.Client) error

// followEtcd runs a follower until ctx is done, and connects again whenever it returns.
func (s *Store) followEtcd(ctx context.Context, what string, connect Connector, follow follower) {
	for lastError := ""; ; {
		err := followOnce(ctx, connect, follow)
		if ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			s.log.Info("not recording "+what+" until etcd is available", "reason", err)
		}
		if !wait.For(ctx, reconnectAfter) {
			return
		}
	}
}

func followOnce(ctx context.Context, connect Connector, follow follower) error {
	client, err := connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()

	ctx, cancel := etcd.WhileServing(ctx, client)
	defer cancel()
	return follow(ctx, client)
}
