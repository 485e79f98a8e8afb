package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func newGetCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("get", "List clusters, nodes, images and versions, and print kubeconfigs",
		newClusterListCmd(a, "clusters"),
		newNodeListCmd(a, "nodes"),
		command.NewListCmd(a.App, &cobra.Command{
			Use:   "images",
			Short: "List node images (-o json includes their components)",
		}, nodeimages.List, imageTable),
		newGetVersionsCmd(a),
		newGetKubeconfigCmd(a))
}

func newClusterListCmd(a *app, use string) *cobra.Command {
	return command.NewListCmd(a.App, &cobra.Command{Use: use, Short: "List clusters"},
		func(ctx context.Context, env *cluster.Env) ([]cluster.Info, error) {
			return clusterstate.List(ctx, env)
		}, clusterTable)
}

func newNodeListCmd(a *app, use string) *cobra.Command {
	return command.NewClusterListCmd(a.App, &cobra.Command{Use: use, Short: "List the nodes of a cluster and its load balancer"}, listNodes, nodeTable)
}

func clusterTable(infos []cluster.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATUS", "VERSION", "RUNTIME", "NODES", "AGE", "SERVER", "EPHEMERAL"}, Optional: []string{"SERVER", "RUNTIME", "AGE"}}
	for _, c := range infos {
		age := "" // unknown if the cluster has no containers left
		if !c.Created.IsZero() {
			age = status.Short(time.Since(c.Created))
		}
		t.Rows = append(t.Rows, []string{
			c.Name, c.State, command.OrDash(c.Kubernetes), command.OrDash(c.Runtime), strconv.Itoa(countNodes(c.Nodes)),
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

// nodeStatus is one item of "get nodes".
type nodeStatus struct {
	cluster.NodeInfo
	Faults []string `json:"faults,omitempty"` // kinds of the active faults
}

func listNodes(ctx context.Context, env *cluster.Env, name string) ([]nodeStatus, error) {
	infos, err := cluster.LiveNodes(ctx, env, name)
	faults := command.FaultsByNode(ctx, env, name)
	var nodes []nodeStatus
	for _, n := range infos {
		nodes = append(nodes, nodeStatus{n, faults[n.Name]})
	}
	return nodes, err
}

func nodeTable(nodes []nodeStatus) command.Table {
	t := command.Table{
		Head:     []string{"NAME", "CLUSTER", "ROLE", "STATE", "RUNTIME", "ADDRESSES", "IMAGE", "VERSION", "REPLACED", "FAULT"},
		Optional: []string{"IMAGE", "CLUSTER", "ROLE", "RUNTIME", "ADDRESSES"},
	}
	for _, n := range nodes {
		t.Rows = append(t.Rows, []string{
			n.Name, n.Cluster, n.Role, n.State, command.OrDash(n.Runtime), command.OrDash(strings.Join(n.Addresses, ",")), n.Image,
			command.OrDash(n.KubernetesVersion), command.OrDash(strings.Join(n.Replaced, ",")), command.OrDash(strings.Join(n.Faults, ",")),
		})
	}
	if !slices.ContainsFunc(nodes, func(n nodeStatus) bool { return len(n.Replaced) > 0 }) {
		t = t.Without("REPLACED")
	}
	if !slices.ContainsFunc(nodes, func(n nodeStatus) bool { return len(n.Faults) > 0 }) {
		return t.Without("FAULT")
	}
	return t
}

// runtimesCell lists an image's container runtimes with the chosen versions, and the OCI runtimes that have one.
func runtimesCell(m nodespec.Manifest) string {
	runtimes := slices.Concat(nodeimages.SpecOf(m).Runtimes, cri.Versions(m.ChosenVersions).OCITexts())
	return strings.Join(runtimes, ",")
}

func imageTable(images []nodeimages.Info) command.Table {
	t := command.Table{Head: []string{"IMAGE", "KUBERNETES", "RUNTIMES", "SIZE", "CUSTOM"}, Optional: []string{"RUNTIMES", "KUBERNETES"}}
	for _, i := range images {
		t.Rows = append(t.Rows, []string{
			i.Ref, i.Manifest.Kubernetes, runtimesCell(i.Manifest), status.Size(i.Size), customCell(i),
		})
	}
	if !slices.ContainsFunc(images, func(i nodeimages.Info) bool { return len(i.Custom) > 0 }) {
		return t.Without("CUSTOM")
	}
	return t
}

// customCell names the kinds of an image's custom parts. -o json lists the parts.
func customCell(image nodeimages.Info) string {
	var kinds []string
	if len(image.Custom) > len(image.Manifest.UserImages) {
		kinds = append(kinds, "binaries")
	}
	if len(image.Manifest.UserImages) > 0 {
		kinds = append(kinds, "images")
	}
	return cmp.Or(strings.Join(kinds, ","), "-")
}
