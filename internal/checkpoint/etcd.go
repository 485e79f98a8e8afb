package checkpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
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
		Put    *keyValue `json:"request_put,omitempty"`
		Delete *keyRange `json:"request_delete_range,omitempty"`
	}
)

const (
	etcdTimeout = 15 * time.Second
	// etcd accepts 1.5 MiB and 128 operations per request.
	maxRequestBytes = 1 << 20
	maxOperations   = 64
)

// etcdRequest returns the command line of a request to the first control plane's etcd member.
func (t *target) etcdRequest(method string) []string {
	return cluster.EtcdRequest(t.nodes[0].Addrs[0], "/v3/kv/"+method, nil, etcdTimeout)
}

// get returns etcd's response for a range of keys.
func (t *target) get(ctx context.Context, keys keyRange) ([]byte, error) {
	n := t.nodes[0]
	var out bytes.Buffer
	if err := t.Provider.Exec(ctx, n.ID, provider.Command{Args: append(t.etcdRequest("range"), "--data", string(encode.JSON(keys))), Stdout: &out}); err != nil {
		return nil, fmt.Errorf("etcd on %s: %.200s: %w", n.Name, bytes.TrimSpace(out.Bytes()), err)
	}
	return out.Bytes(), nil
}

var allObjects = keyRange{Key: []byte(root), RangeEnd: []byte("/registry0")} // "0" follows "/"

// readCommand returns the command line that prints all objects, without the URL at its end.
func readCommand() []string {
	request := cluster.EtcdRequest(netip.IPv6Unspecified(), "", allObjects, etcdTimeout)
	return request[:len(request)-1]
}

// read returns the cluster's current objects.
func (t *target) read(ctx context.Context) (state, error) {
	out, err := t.get(ctx, allObjects)
	if err != nil {
		return nil, err
	}
	return parseRange(out)
}

func parseRange(out []byte) (state, error) {
	var response struct{ Kvs []keyValue }
	if err := json.Unmarshal(out, &response); err != nil {
		return nil, fmt.Errorf("reading etcd's response: %w", err)
	}
	if len(response.Kvs) == 0 { // an error message must not look like a cluster whose objects were deleted
		return nil, fmt.Errorf("etcd returned no objects: %.200s", out)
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
	// replace deletes and recreates the key instead of updating it, because watchers do not expect an
	// update to change a UID or to clear a pod's nodeName.
	replace bool
}

func (t *target) write(ctx context.Context, edits []edit) error {
	if len(edits) == 0 {
		return nil
	}
	var lines bytes.Buffer
	for _, txn := range transactions(edits) {
		lines.Write(append(bytes.TrimSpace(encode.JSON(txn)), '\n'))
	}
	return t.onNode(ctx, t.nodes[0], provider.Command{Args: append([]string{"post_lines"}, t.etcdRequest("txn")...), Stdin: &lines})
}

// transactions packs edits into requests. Namespaces are deleted first, so that nothing can be created
// in them. CRDs are deleted last, so that watchers of their resources see the deletions before the
// watch ends.
func transactions(edits []edit) (all []transaction) {
	var first, main, last []edit
	for _, e := range edits {
		switch {
		case e.value == nil && strings.HasPrefix(e.key, namespaces):
			first = append(first, e)
		case e.value == nil && strings.HasPrefix(e.key, crds):
			last = append(last, e)
		case e.replace:
			main = append(main, edit{key: e.key}, e)
		default:
			main = append(main, e)
		}
	}
	for _, rest := range slices.Concat(rounds(first), rounds(main), rounds(last)) {
		for len(rest) > 0 {
			n := fitting(rest)
			all, rest = append(all, transaction{Success: xslices.Map(rest[:n], edit.operation)}), rest[n:]
		}
	}
	return all
}

// rounds splits edits into transactions with at most one object per resource type. Edits in one
// transaction share a resourceVersion, so a watch that reconnects midway would miss the rest.
func rounds(edits []edit) (all [][]edit) {
	count := map[string]int{}
	for _, e := range edits {
		resource, _, _ := strings.Cut(e.key, "/")
		i := count[resource]
		count[resource]++
		if i == len(all) {
			all = append(all, nil)
		}
		all[i] = append(all[i], e)
	}
	return all
}

// fitting returns how many edits fit into one request, which is at least one.
func fitting(edits []edit) int {
	size := 0
	for i, e := range edits {
		if size += len(e.key) + len(e.value); i == maxOperations || i > 0 && size > maxRequestBytes {
			return i
		}
	}
	return len(edits)
}

func (e edit) operation() operation {
	key := []byte(root + e.key)
	if e.value == nil {
		return operation{Delete: &keyRange{Key: key}}
	}
	return operation{Put: &keyValue{Key: key, Value: e.value}}
}
