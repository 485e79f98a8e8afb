package recorder

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// RecordSecrets copies every version of the Secrets from etcd until ctx is done. A redactor needs the
// earlier ones, and needs the current ones while etcd is down.
func (s *Store) RecordSecrets(ctx context.Context, connect Connector) {
	s.followEtcd(ctx, "Secrets", connect, s.followSecrets)
}

func (s *Store) followSecrets(ctx context.Context, client *clientv3.Client) error {
	list, err := client.Get(ctx, history.SecretsPrefix, clientv3.WithPrefix())
	if err != nil {
		return err
	}
	if err := s.setSecrets(list.Kvs); err != nil {
		return s.forgetListing(err)
	}

	next := clientv3.WithRev(list.Header.Revision + 1)
	for response := range client.Watch(ctx, history.SecretsPrefix, clientv3.WithPrefix(), next) {
		for _, event := range response.Events {
			if err := s.applyToSecret(event); err != nil {
				return s.forgetListing(err)
			}
		}
	}
	return errWatchEnded
}

// forgetListing marks the record as incomplete after a failed write, as on a full disk.
func (s *Store) forgetListing(cause error) error {
	return errors.Join(cause, files.Remove(filepath.Join(s.dir, history.SecretsListedFile)))
}

// setSecrets catches up with the changes that were made while the recorder was not connected.
func (s *Store) setSecrets(existing []*mvccpb.KeyValue) error {
	dir := filepath.Join(s.dir, history.CurrentSecretsDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	exists := map[string]bool{}
	for _, version := range existing {
		exists[s.secretFile(version.Key)] = true
		if err := s.putSecret(version); err != nil {
			return err
		}
	}

	recorded, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range recorded {
		if file := filepath.Join(dir, entry.Name()); !exists[file] {
			if err := s.removeSecret(file); err != nil {
				return err
			}
		}
	}
	return os.WriteFile(filepath.Join(s.dir, history.SecretsListedFile), nil, 0o600)
}

func (s *Store) applyToSecret(event *clientv3.Event) error {
	if event.Type == clientv3.EventTypeDelete {
		return s.removeSecret(s.secretFile(event.Kv.Key))
	}
	return s.putSecret(event.Kv)
}

// secretFile returns the file of a Secret's current version. A key may be too long for a file name.
func (s *Store) secretFile(key []byte) string {
	return filepath.Join(s.dir, history.CurrentSecretsDir, fmt.Sprintf("%x", sha256.Sum256(key)))
}

func (s *Store) putSecret(version *mvccpb.KeyValue) error {
	file := s.secretFile(version.Key)
	if old := secretIn(file); old != nil && !bytes.Equal(old.Value, version.Value) {
		s.add(history.Entry{Secret: old})
	}

	line, err := json.Marshal(history.Entry{
		Time:   history.SecondsOf(time.Now()),
		Secret: &history.Secret{Key: string(version.Key), Revision: version.ModRevision, Value: version.Value},
	})
	if err != nil {
		return err
	}
	return files.Write(file, line, 0o600)
}

func (s *Store) removeSecret(file string) error {
	if old := secretIn(file); old != nil {
		s.add(history.Entry{Secret: old})
	}
	return files.Remove(file)
}

// secretIn returns nil if the file is missing, or if a power failure has emptied it.
func secretIn(file string) *history.Secret {
	var entry history.Entry
	if files.ReadJSON(file, &entry) != nil {
		return nil
	}
	return entry.Secret
}
