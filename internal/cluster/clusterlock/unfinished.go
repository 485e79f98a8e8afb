package clusterlock

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AddedLabel identifies the "kluster node add" run that created a node, so that a failed run
// removes only its own nodes.
const AddedLabel = "io.kluster.added"

// ChangingFile holds "remove" once a removal has stopped the node's kubelet. Earlier releases also
// wrote "swap" and "upgrade" to it.
const ChangingFile = "/etc/kluster/changing"

// MarkChanging writes the name of the operation that stopped a node's kubelet, such as "remove", to a
// file on the node. An empty name clears the file.
func MarkChanging(ctx context.Context, n cluster.Node, work string) error {
	return n.PutFiles(ctx, nodespec.File{Path: ChangingFile, Mode: 0o644, Data: []byte(work)})
}

// Unfinished returns the name of the operation that left a node partly changed. It returns "" if
// there is no such operation. The caller must hold the cluster's lock.
func Unfinished(ctx context.Context, n cluster.Node) (string, error) {
	if n.IsLoadBalancer() {
		return "", nil
	}
	if n.Labels[AddedLabel] != "" {
		if err := n.Env.Provider.Stat(ctx, n.ID, nodespec.JoinedFile); errors.Is(err, provider.ErrNotFound) {
			return changespec.Add.Name, nil
		}
	}
	work, err := n.ReadFile(ctx, ChangingFile)
	if errors.Is(err, provider.ErrNotFound) {
		return "", nil
	}
	return string(work), err
}
