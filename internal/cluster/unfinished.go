package cluster

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AddedLabel identifies the "kluster node add" run that created a node, so that a failed run
// removes only its own nodes.
const AddedLabel = "io.kluster.added"

// ChangingFile holds the name of the operation, such as "swap", that has stopped a node's kubelet.
// It is otherwise empty. It is stored on the node because the API server may be down at that time.
const ChangingFile = "/etc/kluster/changing"

// MarkChanging records on a node that the named operation has stopped the node's kubelet. An empty
// name clears the record.
func (env *Env) MarkChanging(ctx context.Context, n provider.Node, work string) error {
	return env.PutFiles(ctx, n, nodespec.File{Path: ChangingFile, Mode: 0o644, Data: []byte(work)})
}

// Unfinished returns the name of the operation that left a node partly changed. It returns "" if
// there is no such operation. The caller must hold the cluster's lock.
func (env *Env) Unfinished(ctx context.Context, n provider.Node) (string, error) {
	if IsLoadBalancer(n) {
		return "", nil
	}
	if n.Labels[AddedLabel] != "" {
		if err := env.Provider.Stat(ctx, n.ID, nodespec.JoinedFile); errors.Is(err, provider.ErrNotFound) {
			return AddWork.Name, nil
		}
	}
	work, err := env.ReadFile(ctx, n.ID, ChangingFile)
	if errors.Is(err, provider.ErrNotFound) {
		return "", nil
	}
	return string(work), err
}
