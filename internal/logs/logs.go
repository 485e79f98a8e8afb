// Package logs shows and exports the logs of a cluster's nodes.
package logs

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/logs/inventory"
	"github.com/kluster-project/kluster/internal/logs/journal"
	"github.com/kluster-project/kluster/internal/logs/logdump"
	"github.com/kluster-project/kluster/internal/registry"
	"github.com/kluster-project/kluster/provider"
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
	nodes, err := env.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	registry.HideSecrets(ctx, env, nodes)
	o := logdump.Options{
		Cluster: opt.Cluster, Provider: env.Provider, Machines: env.LogMachines(ctx, nodes),
		Since: opt.Since, Dir: opt.Dir, Reporter: env.Reporter,
	}
	o.API, o.APIError = connectAPI(ctx, env, opt.Cluster)
	return logdump.Export(ctx, o)
}

// connectAPI returns clients for the cluster's API server.
func connectAPI(ctx context.Context, env *cluster.Env, name string) (*inventory.API, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.LookTime)
	defer cancel()
	client, dynamic, err := env.ClientsOf(ctx, name)
	if err != nil {
		return nil, err
	}
	return &inventory.API{Client: client, Dynamic: dynamic}, nil
}

// LogOptions selects the log entries that Show writes.
type LogOptions struct {
	// Units are systemd units. The default is the kubelet and the container runtime.
	Units []string
	Since time.Time
	// Follow streams new entries until the context is canceled.
	Follow bool
}

// Show writes a node's journal, or the load balancer's output, to stdout.
func Show(ctx context.Context, env *cluster.Env, name, node string, opt LogOptions, stdout, stderr io.Writer) error {
	n, err := env.Machine(ctx, name, node)
	if err != nil {
		return err
	}
	if cluster.IsLoadBalancer(n) {
		if len(opt.Units) > 0 {
			return &cluster.InputError{Err: fmt.Errorf("cannot use --unit with %s: the load balancer has no systemd units", node)}
		}
		return env.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: opt.Since, Follow: opt.Follow}, stdout)
	}
	if n.State != provider.StateRunning {
		return cluster.StoppedError(n)
	}
	units := slices.Clone(opt.Units)
	if len(units) == 0 {
		units = cri.LogUnits(env.DescribeNow(ctx, []provider.Node{n})[0].LogRuntime())
	}
	query := journal.Query{Units: units, Since: opt.Since, Follow: opt.Follow}
	return env.Provider.Exec(ctx, n.ID, provider.Command{Args: query.Args(), Stdout: stdout, Stderr: stderr})
}
