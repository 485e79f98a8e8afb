package recorder

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/history"
)

const listedAt = 7

// secretsEtcd has some Secrets, and sends its events to a watch that starts right after them.
type secretsEtcd struct {
	etcdserverpb.UnimplementedKVServer
	etcdserverpb.UnimplementedWatchServer

	existing []*mvccpb.KeyValue
	events   []*mvccpb.Event
}

func (f *secretsEtcd) Range(context.Context, *etcdserverpb.RangeRequest) (*etcdserverpb.RangeResponse, error) {
	return &etcdserverpb.RangeResponse{Header: &etcdserverpb.ResponseHeader{Revision: listedAt}, Kvs: f.existing}, nil
}

func (f *secretsEtcd) Watch(stream etcdserverpb.Watch_WatchServer) error {
	request, _ := stream.Recv()
	header := &etcdserverpb.ResponseHeader{}
	_ = stream.Send(&etcdserverpb.WatchResponse{Header: header, Created: true})
	if request.GetCreateRequest().GetStartRevision() == listedAt+1 {
		_ = stream.Send(&etcdserverpb.WatchResponse{Header: header, Events: f.events})
	}
	<-stream.Context().Done()
	return nil
}

func secretVersion(name, value string) *mvccpb.KeyValue {
	return &mvccpb.KeyValue{Key: []byte(history.SecretsPrefix + "x/" + name), Value: []byte(value)}
}

func (s *Store) currentValues() []string {
	names, _ := filepath.Glob(filepath.Join(s.dir, history.CurrentSecretsDir, "*"))
	var values []string
	for _, name := range names {
		if secret := secretIn(name); secret != nil {
			values = append(values, string(secret.Value))
		}
	}
	slices.Sort(values)
	return values
}

func TestEveryVersionOfASecretIsRecorded(t *testing.T) {
	s := open(t, DefaultLimits)
	must(t, s.setSecrets([]*mvccpb.KeyValue{
		secretVersion("same", "same"), secretVersion("a", "updated while offline"), secretVersion("b", "deleted while offline"),
	}))
	connect := serve(t, &secretsEtcd{
		existing: []*mvccpb.KeyValue{secretVersion("same", "same"), secretVersion("a", "updated")},
		events: []*mvccpb.Event{
			{Kv: secretVersion("c", "deleted")},
			{Kv: secretVersion("c", ""), Type: mvccpb.DELETE},
			{Kv: secretVersion("a", "last")},
		},
	})

	background(t, func(ctx context.Context) { s.RecordSecrets(ctx, connect) })
	await(t, func() bool { return slices.Equal(s.currentValues(), []string{"last", "same"}) })

	var earlier []string
	for _, entry := range s.entries(history.EarlierSecretsFile) {
		earlier = append(earlier, string(entry.Secret.Value))
	}
	if diff := cmp.Diff([]string{"updated while offline", "deleted while offline", "deleted", "updated"}, earlier); diff != "" {
		t.Errorf("earlier versions (-want +got):\n%s", diff)
	}
	if !files.Exists(filepath.Join(s.dir, history.SecretsListedFile)) {
		t.Error("the record is not marked as listed")
	}
}

func TestDroppedVersionsAreNotedBesideTheSecrets(t *testing.T) {
	s := open(t, Limits{Secrets: 1000})
	for i := range 20 {
		must(t, s.putSecret(secretVersion("a", fmt.Sprint("value ", i))))
	}

	entries := s.entries(history.EarlierSecretsFile)
	if !slices.ContainsFunc(entries, func(e history.Entry) bool { return e.Dropped == history.EarlierSecretsFile }) {
		t.Errorf("got the entries %+v, want one about the dropped versions", entries)
	}
}
