package reset

import (
	"context"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// etcd accepts 1.5 MiB and 128 operations per request.
const (
	maxRequestBytes = 1 << 20
	maxOperations   = 64
)

// etcd sends a request to the first control plane's etcd member.
func (t *target) etcd(ctx context.Context, request agentapi.Etcd) (agentapi.EtcdReply, error) {
	return agentclient.Etcd(ctx, t.nodes[0].Node, request)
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
	_, err := t.etcd(ctx, agentapi.Etcd{Action: agentapi.EtcdWrite, Transactions: transactions(edits)})
	return err
}

// transactions packs edits into requests. Namespaces are deleted first, so that nothing can be created
// in them. CRDs are deleted last, so that watchers of their resources see the deletions before the
// watch ends.
func transactions(edits []edit) (all [][]agentapi.KeyValue) {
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
			all, rest = append(all, xslices.Map(rest[:n], edit.entry)), rest[n:]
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

func (e edit) entry() agentapi.KeyValue { return agentapi.KeyValue{Key: root + e.key, Value: e.value} }
