// Package logs shows and exports the logs of a cluster's nodes.
package logs

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/logs/inventory"
	"github.com/kluster-project/kluster/internal/logs/logdump"
	"github.com/kluster-project/kluster/internal/registry"
)

// ExportOptions configures Export.
type ExportOptions struct {
	Cluster string
	// Dir is the output directory. It must be empty or not exist.
	Dir string
	// Since, if not zero, omits older journal and pod log entries.
	Since time.Time
}

// Export writes the logs of all nodes and the cluster's API objects to a directory; see
// logdump.Export.
func Export(ctx context.Context, env *cluster.Env, opt ExportOptions) (*logdump.Summary, error) {
	nodes, err := cluster.Existing(ctx, env.Provider, opt.Cluster)
	if err != nil {
		return nil, err
	}
	registry.HideSecrets(ctx, env, nodes)
	o := logdump.Options{
		Cluster: opt.Cluster, Provider: env.Provider, Machines: Machines(ctx, env.Provider, nodes),
		Since: opt.Since, Dir: opt.Dir, Reporter: env.Reporter,
	}
	o.API, o.APIError = connectAPI(ctx, env, opt.Cluster)
	return logdump.Export(ctx, o)
}

// connectAPI returns clients for the cluster's API server.
func connectAPI(ctx context.Context, env *cluster.Env, name string) (*inventory.API, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	client, dynamic, err := apiaccess.Clients(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return &inventory.API{Client: client, Dynamic: dynamic}, nil
}
