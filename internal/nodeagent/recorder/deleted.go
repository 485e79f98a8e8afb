package recorder

import (
	"bytes"
	"context"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kluster-project/kluster/internal/nodeagent/etcd"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// notObjects are the prefixes of the keys through which API servers find each other.
var notObjects = []string{"/registry/masterleases/", "/registry/peerserverleases/"}

const (
	readTimeout = 5 * time.Second
	// maxLookBack limits the revisions that are read to find an object's state before its deletion.
	maxLookBack = 50
)

// RecordDeleted copies deleted objects from etcd's history until ctx is done. The API server
// compacts that history after five minutes, which is less than most suites take.
func (s *Store) RecordDeleted(ctx context.Context, connect Connector) {
	s.followEtcd(ctx, "deleted objects", connect, s.followDeletions)
}

func (s *Store) followDeletions(ctx context.Context, client *clientv3.Client) error {
	for response := range client.Watch(ctx, etcd.Root, clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithFilterPut()) {
		for _, event := range response.Events {
			if event.PrevKv != nil && isObject(event.Kv.Key) {
				s.add(history.Entry{Deleted: lastState(ctx, client, event)})
			}
		}
	}
	return errWatchEnded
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
