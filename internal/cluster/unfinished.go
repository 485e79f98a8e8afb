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

// ChangingFile names the operation, such as a runtime swap, that has stopped the node's kubelet, if
// any. A file is used because the API server may be down during the operation.
const ChangingFile = "/etc/kluster/changing"

// MarkChanging writes the name of the operation that stopped a node's kubelet, such as "swap", to a
// file on the node. An empty name clears the file.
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
