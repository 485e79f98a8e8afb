package checkpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// These types are the messages of etcd's HTTP gateway.
type (
	keyRange struct {
		Key      []byte `json:"key"`
		RangeEnd []byte `json:"range_end,omitempty"`
	}
	keyValue struct {
		Key   []byte `json:"key"`
		Value []byte `json:"value"`
	}
	transaction struct {
		Success []operation `json:"success"`
	}
	operation struct {
		Put    *keyValue    `json:"request_put,omitempty"`
		Delete *keyRange    `json:"request_delete_range,omitempty"`
		Nested *transaction `json:"request_txn,omitempty"`
	}
)

const (
	etcdTimeout = 15 * time.Second
	// etcd accepts 1.5 MiB per request, and 128 operations summed over the levels of a nested
	// transaction.
	maxRequestBytes = 1 << 20
	perLevel        = 64
)

// etcd sends a request to the first control plane's etcd member.
func (t *target) etcd(ctx context.Context, method string, body []byte) ([]byte, error) {
	n := t.nodes[0]
	args := append(cluster.EtcdRequest(n.Addrs[0], "/v3/kv/"+method, nil, etcdTimeout), "--data-binary", "@-")
	var out bytes.Buffer
	if err := t.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdin: bytes.NewReader(body), Stdout: &out}); err != nil {
		return nil, fmt.Errorf("etcd on %s: %.200s: %w", n.Name, bytes.TrimSpace(out.Bytes()), err)
	}
	return out.Bytes(), nil
}

// read returns the cluster's current objects.
func (t *target) read(ctx context.Context) (state, error) {
	out, err := t.etcd(ctx, "range", encode.JSON(keyRange{Key: []byte(root), RangeEnd: []byte("/registry0")})) // "0" follows "/"
	if err != nil {
		return nil, err
	}
	var response struct{ Kvs []keyValue }
	if err := json.Unmarshal(out, &response); err != nil {
		return nil, fmt.Errorf("reading etcd's response: %w", err)
	}
	live := state{}
	for _, kv := range response.Kvs {
		live.add(string(kv.Key), kv.Value)
	}
	return live, nil
}

// edit sets the value of a key, or deletes the key if the value is nil.
type edit struct {
	key   string
	value []byte
	// replace deletes the key first, because watchers assume that an update never changes a UID or
	// takes a pod off its node. The scheduler exits if it sees such an update.
	replace bool
}

func (t *target) write(ctx context.Context, edits []edit) error {
	for _, txn := range transactions(edits) {
		if _, err := t.etcd(ctx, "txn", encode.JSON(txn)); err != nil {
			return err
		}
	}
	return nil
}

// transactions packs edits into as few requests as etcd allows. CRDs are deleted in a later request,
// so that watchers of their resources see the deletions before the watch ends.
func transactions(edits []edit) (all []transaction) {
	var first, main, last []edit
	for _, e := range edits {
		if e.replace {
			first = append(first, edit{key: e.key})
		}
		if e.value == nil && strings.HasPrefix(e.key, crds) {
			last = append(last, e)
		} else {
			main = append(main, e)
		}
	}
	for _, rest := range [][]edit{first, main, last} {
		for len(rest) > 0 {
			n := fitting(rest)
			all, rest = append(all, nested(rest[:n])), rest[n:]
		}
	}
	return all
}

// fitting returns how many edits fit into one request, which is at least one.
func fitting(edits []edit) int {
	const overhead = 16
	size := 0
	for i, e := range edits {
		if size += len(root) + len(e.key) + len(e.value) + overhead; i == perLevel*perLevel || i > 0 && size > maxRequestBytes {
			return i
		}
	}
	return len(edits)
}

func nested(edits []edit) (outer transaction) {
	for chunk := range slices.Chunk(edits, perLevel) {
		inner := &transaction{}
		for _, e := range chunk {
			op := operation{Put: &keyValue{Key: []byte(root + e.key), Value: e.value}}
			if e.value == nil {
				op = operation{Delete: &keyRange{Key: op.Put.Key}}
			}
			inner.Success = append(inner.Success, op)
		}
		outer.Success = append(outer.Success, operation{Nested: inner})
	}
	return outer
}
