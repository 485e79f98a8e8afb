package kindcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// createTimeout is the timeout for creating a cluster. It is long because kind has no timeout.
const createTimeout = 15 * time.Minute

type createOptions struct {
	name, file, image, kubeconfig string
	retain                        bool
	wait                          time.Duration
}

// timeout returns the time limit for creating the cluster. Exceeding it deletes the cluster, so it
// must be longer than --wait, which leaves the cluster running when it expires.
func (o *createOptions) timeout() time.Duration { return createTimeout + max(0, o.wait) }

func newCreateCmd(a *app) *cobra.Command {
	opts := &createOptions{}
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Create a cluster",
		Long: `Create a cluster and wait until its nodes are Ready. --wait limits this wait, starting when the API
server responds. If --wait expires, the cluster is kept.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := runCreate(cmd.Context(), a, opts); err != nil {
				return fmt.Errorf("failed to create cluster: %w", err)
			}
			return nil
		},
	}
	addName(a, cmd, &opts.name)
	command.AddKubeconfig(cmd, &opts.kubeconfig)
	f := cmd.Flags()
	f.StringVar(&opts.file, "config", "", "kind or kluster config `FILE`, or - for stdin")
	f.StringVar(&opts.image, "image", "", "node image; kind's kindest/node:VERSION selects only the version")
	f.BoolVar(&opts.retain, "retain", false, "keep nodes for debugging if creation fails")
	f.DurationVar(&opts.wait, "wait", 0, "time to wait for Ready nodes (default: until Ready)")
	return cmd
}

func runCreate(ctx context.Context, a *app, opts *createOptions) error {
	flags := clusterconfig.Flags{Name: cmp.Or(opts.name, a.env("KIND_CLUSTER_NAME", "")), Image: opts.image}
	flags.Fields.Networking.LoadBalancer = a.env("KLUSTER_KIND_LOAD_BALANCER", "") // kind's files have no such field
	if _, err := a.provider(ctx); err != nil {
		return err
	}
	cfg, err := a.LoadConfig(flags, opts.file)
	if err != nil {
		return err
	}
	cfg.SharedNetwork = cmp.Or(cfg.SharedNetwork, sharedNetwork(a))
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	summary, err := create.Run(ctx, env, create.Options{
		Config: cfg, Wait: opts.timeout(), ReadyLimit: opts.wait, Retain: opts.retain, Kubeconfig: opts.kubeconfig,
		KeepUnready: true,
	})
	if exists, ok := errors.AsType[*clusterstate.ExistsError](err); ok {
		return fmt.Errorf("node(s) already exist for a cluster with the name %q", exists.Name)
	}
	if err != nil {
		return err
	}
	for _, note := range summary.Notes {
		a.Reporter().Note("%s", note)
	}
	if err := summary.Err("created the cluster", nil); err != nil { // kind does not fail for that
		a.Reporter().Note("WARNING: %v", err)
	}
	a.say("Set kubectl context to %q", naming.Kind.Context(cfg.Name))
	return nil
}

// sharedNetwork returns the name of the Docker network that all clusters share.
func sharedNetwork(a *app) string {
	const variable = "KIND_EXPERIMENTAL_DOCKER_NETWORK"
	name := a.env(variable, naming.Kind.DefaultCluster())
	if name != naming.Kind.DefaultCluster() {
		a.Reporter().Note("WARNING: using network %q because %s is set", name, variable)
		a.Reporter().Note("WARNING: tools that expect network %q will not find the nodes", naming.Kind.DefaultCluster())
	}
	return name
}

func newInstallCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "install [DIR]",
		Short: "Install a kind binary that runs kluster",
		Long: `Install a binary named kind in DIR (default: the directory of the kluster binary), so that scripts
that call kind run kluster instead. An existing kind binary is never replaced.`,
		Args: command.AtMost(1),
		RunE: func(_ *cobra.Command, args []string) error {
			path, err := install(args)
			if err != nil {
				return err
			}
			return a.print("%s\n", path)
		},
	}
}
