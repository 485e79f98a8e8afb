package kindcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/create"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/naming"
)

// longest bounds a create that does not say --wait: kind has no such bound, and a slow machine
// must come to its end.
const longest = 15 * time.Minute

// createOptions are the flags of "create cluster".
type createOptions struct {
	name, file, image, kubeconfig string
	retain                        bool
	wait                          time.Duration
}

func newCreateCmd(a *app) *cobra.Command {
	opts := &createOptions{}
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Create a cluster",
		Long: `Creates a cluster and returns when its nodes are Ready. With --wait it waits for
that no longer than this after the API answers, and the cluster stays.`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.create(cmd.Context(), opts); err != nil {
				return fmt.Errorf("failed to create cluster: %w", err)
			}
			return nil
		},
	}
	a.addName(cmd, &opts.name)
	addKubeconfig(cmd, &opts.kubeconfig)
	f := cmd.Flags()
	f.StringVar(&opts.file, "config", "", "configuration `FILE` of kind's or kluster's, - for standard input")
	f.StringVar(&opts.image, "image", "", "node image: kindest/node:VERSION stands for kluster's of that version")
	f.BoolVar(&opts.retain, "retain", false, "keep the nodes of a failed create for debugging")
	f.DurationVar(&opts.wait, "wait", 0, "how long to wait for the nodes once the API answers (default: until they are Ready)")
	return cmd
}

func (a *app) create(ctx context.Context, opts *createOptions) error {
	flags := config.Flags{Name: opts.name, Image: opts.image}
	if flags.Name == "" {
		flags.Name = a.env("KIND_CLUSTER_NAME", "")
	}
	if _, err := a.provider(ctx); err != nil {
		return err
	}
	cfg, err := a.LoadConfig(flags, opts.file)
	if err != nil {
		return err
	}
	cfg.SharedNetwork = a.network()
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	if err := a.RaiseInotify(ctx); err != nil {
		return err
	}
	made, err := clusters.Create(ctx, create.Options{
		Config: cfg, Wait: max(longest, opts.wait), Patience: opts.wait, Retain: opts.retain, Kubeconfig: a.target(opts.kubeconfig),
	})
	if exists, ok := errors.AsType[*cluster.ExistsError](err); ok {
		return fmt.Errorf("node(s) already exist for a cluster with the name %q", exists.Name)
	}
	if err != nil {
		return err
	}
	for _, note := range made.Notes {
		a.Reporter().Note("%s", note)
	}
	a.say("Set kubectl context to %q", naming.Kind.Context(cfg.Name))
	return nil
}

// network is the one that all clusters share.
func (a *app) network() string {
	const variable = "KIND_EXPERIMENTAL_DOCKER_NETWORK"
	name := a.env(variable, naming.Kind.DefaultCluster())
	if name != naming.Kind.DefaultCluster() {
		a.Reporter().Note("WARNING: the nodes share network %q, because of %s", name, variable)
		a.Reporter().Note("WARNING: what looks for network %q does not find them", naming.Kind.DefaultCluster())
	}
	return name
}

func newInstallCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "install [DIR]",
		Short: "Make a link named kind to this program",
		Long: `Makes a link named kind to this program in DIR, or beside the program itself, so
that what runs kind from the PATH runs kluster. A kind that is there stays.`,
		Args: command.AtMost(1),
		RunE: func(_ *cobra.Command, args []string) error {
			link, err := install(args)
			if err != nil {
				return err
			}
			return a.print("%s\n", link)
		},
	}
}
