package kindcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/provider"
)

// nodesOf returns the named cluster's containers that have kind's label, newest first. An empty name
// selects all clusters. The result includes nodes created by kind itself.
func nodesOf(ctx context.Context, a *app, name string) ([]cluster.Node, error) {
	nodes, err := a.machines(ctx, provider.Selector{naming.KindClusterLabel: name})
	slices.SortStableFunc(nodes, func(a, b cluster.Node) int {
		return b.Created.Truncate(time.Second).Compare(a.Created.Truncate(time.Second))
	})
	return nodes, err
}

// machines does not use a.Env, which would clean up after killed commands.
func (a *app) machines(ctx context.Context, sel provider.Selector) ([]cluster.Node, error) {
	p, err := a.provider(ctx)
	if err != nil {
		return nil, err
	}
	return cluster.New(p, cluster.Options{}).Select(ctx, sel)
}

func (a *app) provider(ctx context.Context) (_ provider.Provider, err error) {
	if a.engine == nil {
		a.engine, err = a.Connect(ctx)
	}
	return a.engine, err
}

// clusterNames returns the sorted names of all clusters with kind's label.
func clusterNames(ctx context.Context, a *app) ([]string, error) {
	nodes, err := nodesOf(ctx, a, "")
	var names []string
	for _, n := range nodes {
		names = append(names, n.Labels[naming.KindClusterLabel])
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// nativeHint suggests the equivalent kluster command if the cluster was created by
// "kluster create", because kind commands cannot see such clusters. Otherwise it returns "".
func nativeHint(ctx context.Context, a *app, name, equivalent string) string {
	if kindNames, err := usesKindNames(ctx, a, name); kindNames || err != nil {
		return ""
	}
	return fmt.Sprintf(`cluster %q was created by "kluster create", and kind commands only see clusters from "kind create cluster"; run: kluster %s --cluster %[1]s`, name, equivalent)
}

// notFound adds a hint to a "cluster not found" error if the cluster does exist, but is hidden from
// kind commands because it came from "kluster create".
func notFound(ctx context.Context, a *app, err error, name, equivalent string) error {
	if hint := nativeHint(ctx, a, name, equivalent); hint != "" {
		return failure.With(err, failure.Hint("%s", hint))
	}
	return err
}

// sayNativeHint suggests the equivalent kluster command if the cluster came from "kluster create".
// It is for kind commands that do not treat a missing cluster as an error.
func sayNativeHint(ctx context.Context, a *app, name, equivalent string) {
	if hint := nativeHint(ctx, a, name, equivalent); hint != "" {
		a.say("hint: %s", hint)
	}
}
