package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Replacements returns the components that "kluster component set" has replaced in a node. The node
// need not be running.
func (n Node) Replacements(ctx context.Context) ([]nodespec.Replacement, error) {
	all, err := ReadJSON[nodespec.Replaced](ctx, n, nodespec.ReplacedFile, "the replaced components of node "+n.Name)
	switch {
	case errors.Is(err, provider.ErrNotFound):
		return nil, nil
	case err == nil && all.Version != nodespec.ReplacedVersion:
		return nil, PreconditionError(fmt.Errorf("%s on node %s has the unknown format version %d", nodespec.ReplacedFile, n.Name, all.Version), "upgrade kluster")
	}
	return all.Components, err
}

// ReplacedNames returns the names of the replaced components, such as "kubelet".
func ReplacedNames(all []nodespec.Replacement) []string {
	return xslices.Map(all, func(r nodespec.Replacement) string { return r.Name })
}

// RefuseReplaced returns an error if an operation, such as an upgrade, would break a binary
// installed with "kluster component set". The breaks function selects the affected binaries.
func (n Node) RefuseReplaced(ctx context.Context, operation string, breaks func(nodespec.Replacement) bool) error {
	all, err := n.Replacements(ctx)
	names := ReplacedNames(xslices.Filter(all, breaks))
	if len(names) == 0 {
		return err
	}
	return PreconditionError(fmt.Errorf("%s cannot keep the local build of %s on node %s", operation, strings.Join(names, ", "), n.Name),
		"remove it first: kluster component reset %s --cluster %s", strings.Join(names, " "), n.Labels[nodespec.LabelCluster])
}
