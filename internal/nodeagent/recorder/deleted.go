package recorder

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/logs/history"
)

// These types are the messages of etcd's HTTP gateway.
type (
	keyValue struct {
		Key         []byte `json:"key"`
		Value       []byte `json:"value"`
		ModRevision int64  `json:"mod_revision,string"`
	}
	watchResponse struct {
		Result struct {
			Canceled bool
			Events   []deletion
		}
	}
	deletion struct {
		KV       keyValue `json:"kv"`
		Previous keyValue `json:"prev_kv"`
	}
	rangeRequest struct {
		Key      []byte `json:"key"`
		Revision int64  `json:"revision,string"`
	}
	rangeResponse struct{ KVs []keyValue }
)

// watchDeletions selects the keys from "/registry/" to "/registry0", which are base64-encoded.
const watchDeletions = `{"create_request":{"key":"L3JlZ2lzdHJ5Lw==","range_end":"L3JlZ2lzdHJ5MA==","prev_kv":true,"filters":["NOPUT"]}}`

// notObjects are the prefixes of the keys through which API servers find each other.
var notObjects = []string{"/registry/masterleases/", "/registry/peerserverleases/"}

const (
	// reconnectAfter is shorter than the time that an API server needs to start after etcd.
	reconnectAfter = time.Second
	readTimeout    = 5 * time.Second
	// maxLookBack limits the revisions that are read to find an object's state before its deletion.
	maxLookBack = 50
)

// Etcd is an etcd member.
type Etcd struct {
	URL string
	// Client is called for each connection, because certificates are renewed.
	Client func() (*http.Client, error)
}

// EtcdClient returns a client that authenticates with the member's own certificate in dir.
func EtcdClient(dir string) (*http.Client, error) {
	ca, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		return nil, err
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "server.crt"), filepath.Join(dir, "server.key"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	config := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config}}, nil
}

// RecordDeleted copies deleted objects from etcd's history until ctx is done. The API server
// compacts that history after five minutes, which is less than most suites take.
func (s *Store) RecordDeleted(ctx context.Context, etcd Etcd) {
	for lastError := ""; ; {
		err := s.followDeletions(ctx, etcd)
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
func (s *Store) followDeletions(ctx context.Context, etcd Etcd) error {
	client, err := etcd.Client()
	if err != nil {
		return err
	}
	defer client.CloseIdleConnections()
	member := gateway{client: client, url: etcd.URL}
	stream, err := member.post(ctx, "/v3/watch", []byte(watchDeletions))
	if err != nil {
		return err
	}
	defer stream.Close()
	for decoder := json.NewDecoder(stream); ; {
		var response watchResponse
		if err := decoder.Decode(&response); err != nil {
			return fmt.Errorf("watching etcd: %w", err)
		}
		if response.Result.Canceled {
			return errors.New("etcd canceled the watch")
		}
		for _, d := range response.Result.Events {
			if d.isObject() {
				s.add(history.Entry{Deleted: member.lastState(ctx, d)})
			}
		}
	}
}

func (d deletion) isObject() bool {
	return !slices.ContainsFunc(notObjects, func(prefix string) bool { return bytes.HasPrefix(d.KV.Key, []byte(prefix)) })
}

type gateway struct {
	client *http.Client
	url    string
}

func (g gateway) post(ctx context.Context, path string, body []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, g.url+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := g.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("etcd responded with %s", response.Status)
	}
	return response.Body, nil
}

// lastState returns an object as it was before its deletion began. The final state would show only
// the teardown, such as a pod whose containers were all killed.
func (g gateway) lastState(ctx context.Context, d deletion) *history.Deleted {
	deleted := &history.Deleted{Key: string(d.KV.Key), Revision: d.KV.ModRevision, Requested: time.Now().UTC(), Value: d.Previous.Value}
	revision := d.Previous.ModRevision
	for range maxLookBack {
		object, err := history.Metadata(deleted.Value)
		if err != nil || object.DeletionTimestamp == nil {
			break
		}
		deleted.Requested = history.DeletionRequested(object).UTC()
		earlier, found := g.read(ctx, d.KV.Key, revision-1)
		if !found {
			break
		}
		deleted.Value, revision = earlier.Value, earlier.ModRevision
	}
	return deleted
}

// read returns a key as it was at a revision, unless that revision was compacted.
func (g gateway) read(ctx context.Context, key []byte, revision int64) (kv keyValue, found bool) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	request, err := json.Marshal(rangeRequest{Key: key, Revision: revision})
	if err != nil {
		return kv, false
	}
	body, err := g.post(ctx, "/v3/kv/range", request)
	if err != nil {
		return kv, false
	}
	defer body.Close()
	text, err := io.ReadAll(body) // read to the end, so that the connection is reused
	var response rangeResponse
	if err != nil || json.Unmarshal(text, &response) != nil || len(response.KVs) == 0 {
		return kv, false
	}
	return response.KVs[0], true
}
