package recorder

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// notObjects are the prefixes of the keys through which API servers find each other.
var notObjects = []string{"/registry/masterleases/", "/registry/peerserverleases/"}

const (
	// reconnectAfter is shorter than the time that an API server needs to start after etcd.
	reconnectAfter = time.Second
	readTimeout    = 5 * time.Second
	// maxLookBack limits the revisions that are read to find an object's state before its deletion.
	maxLookBack = 50
)

// Connector connects to an etcd member. It is called for each connection, because certificates are renewed.
type Connector func(context.Context) (*clientv3.Client, error)

// RecordDeleted copies deleted objects from etcd's history until ctx is done. The API server
// compacts that history after five minutes, which is less than most suites take.
func (s *Store) RecordDeleted(ctx context.Context, connect Connector) {
	for lastError := ""; ; {
		err := s.followDeletions(ctx, connect)
		if ctx.Err() == nil && err.Error() != lastError {
			lastError = err.Error()
			s.log.Info("not recording deleted objects until etcd is available", "reason", err)
		}
		if !wait.For(ctx, reconnectAfter) {
			return
		}
	}
}

// followDeletions always returns an error, which says why the watch ended.
func (s *Store) followDeletions(ctx context.Context, connect Connector) error {
	client, err := connect(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := etcd.WhileServing(ctx, client)
	defer cancel()
	for response := range client.Watch(ctx, etcd.Root, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithFilterPut()) {
		for _, event := range response.Events {
			if event.PrevKv != nil && isObject(event.Kv.Key) {
				s.add(history.Entry{Deleted: lastState(ctx, client, event)})
			}
		}
	}
	return errors.New("etcd ended the watch")
}

func isObject(key []byte) bool {
	return !slices.ContainsFunc(notObjects, func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) })
}

// lastState returns an object as it was before its deletion began. The final state would show only
// the teardown, such as a pod whose containers were all killed.
func lastState(ctx context.Context, client clientv3.KV, event *clientv3.Event) *history.Deleted {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	deleted := &history.Deleted{Key: string(event.Kv.Key), Revision: event.Kv.ModRevision, Requested: time.Now().UTC()}
	version := event.PrevKv
	for range maxLookBack {
		object, err := history.Metadata(version.Value)
		if err != nil || object.DeletionTimestamp == nil {
			break
		}
		deleted.Requested = history.DeletionRequested(object).UTC()
		earlier, err := client.Get(ctx, deleted.Key, clientv3.WithRev(version.ModRevision-1))
		if err != nil || len(earlier.Kvs) == 0 { // the revision may be compacted
			break
		}
		version = earlier.Kvs[0]
	}
	deleted.Value = version.Value
	return deleted
}
