package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
)

func newGetCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("get", "List clusters, nodes, images and versions, and print kubeconfigs",
		command.NewListCmd(a.App, &cobra.Command{
			Use:     "clusters",
			Aliases: []string{"cluster"},
			Short:   "List clusters",
		}, listClusters, clusterTable),
		command.NewClusterListCmd(a.App, &cobra.Command{
			Use:     "nodes",
			Aliases: []string{"node"},
			Short:   "List the nodes of a cluster and its load balancer",
		}, listNodes, nodeTable),
		command.NewListCmd(a.App, &cobra.Command{
			Use:     "images",
			Aliases: []string{"image"},
			Short:   "List node images (-o json includes their components)",
		}, nodeimages.List, imageTable),
		newGetVersionsCmd(a),
		newGetKubeconfigCmd(a))
}

func clusterTable(infos []cluster.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATUS", "VERSION", "RUNTIME", "NODES", "AGE", "SERVER", "EPHEMERAL"}}
	for _, c := range infos {
		age := "" // unknown if the cluster has no containers left
		if !c.Created.IsZero() {
			age = status.Short(time.Since(c.Created))
		}
		t.Rows = append(t.Rows, []string{
			c.Name, c.Status, command.OrDash(c.Kubernetes), command.OrDash(c.Runtime), strconv.Itoa(countNodes(c.Nodes)),
			command.OrDash(age), command.OrDash(c.Server), yesOrDash(c.Ephemeral),
		})
	}
	return t
}

func yesOrDash(yes bool) string {
	if yes {
		return "yes"
	}
	return "-"
}

func nodeTable(nodes []cluster.NodeInfo) command.Table {
	t := command.Table{Head: []string{"NAME", "CLUSTER", "ROLE", "STATE", "RUNTIME", "ADDRESSES", "IMAGE", "VERSION"}}
	for _, n := range nodes {
		t.Rows = append(t.Rows, []string{
			n.Name, n.Cluster, n.Role, n.State, command.OrDash(n.Runtime), command.OrDash(strings.Join(n.Addresses, ",")), n.Image, command.OrDash(n.Kubernetes),
		})
	}
	return t
}

func imageTable(images []nodeimages.Info) command.Table {
	t := command.Table{Head: []string{"IMAGE", "KUBERNETES", "RUNTIMES", "SIZE"}}
	for _, i := range images {
		t.Rows = append(t.Rows, []string{
			i.Ref, i.Manifest.Kubernetes, strings.Join(i.Manifest.Runtimes, ","), fmt.Sprintf("%d MB", i.Size/1e6),
		})
	}
	return t
}

func listClusters(ctx context.Context, env *cluster.Env) ([]cluster.Info, error) {
	return env.List(ctx)
}

func listNodes(ctx context.Context, env *cluster.Env, name string) ([]cluster.NodeInfo, error) {
	return env.NodesNow(ctx, name)
}
