package create

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

const ephemeralNote = "this cluster is ephemeral: etcd does not sync to disk, so it does not survive a host crash or power loss"

// summarize describes the new cluster, based on the engine's current state.
func summarize(ctx context.Context, b *provision.Placed, site *site, from *snapshotfmt.Snapshot, server string) (*cluster.Summary, error) {
	if b.Nodes[b.Cfg.Nodes[0].Name].Ephemeral {
		b.Note("the nodes have no PVCs: a node loses its disk if its pod is deleted or evicted")
	} else if b.Cfg.Ephemeral {
		b.Note(ephemeralNote)
	}
	if addr := b.Facts.VirtualAddr(); addr.IsValid() {
		b.Note(fmt.Sprintf("API server virtual IP (fails over between control plane nodes): https://%s", netip.AddrPortFrom(addr, nodespec.APIServerPort)))
	}
	for _, note := range hostcheck.Exposed(b.Cfg.Networking) {
		b.Note(note)
	}
	if site.access.Unrouted {
		b.Note("LoadBalancer and node addresses are not reachable from the host; " +
			"forward a host port to a LoadBalancer Service with: kluster port add 8080:80 --cluster " + b.Cfg.Name)
	}
	if from := from; from != nil && len(from.Content.Replaced()) > 0 {
		b.Note("the snapshot does not contain the local builds of " + strings.Join(from.Content.Replaced(), ", ") + "; install them again with kluster component")
	}
	if from := from; from != nil && len(from.Content.NodesWithoutData()) > 0 {
		b.Note("the snapshot does not contain the volumes and images of " + strings.Join(from.Content.NodesWithoutData(), ", ") + ", which did not run when it was saved")
	}
	noteRuntimes(b.Imaged)
	nodes, err := cluster.Nodes(ctx, b.Env, b.Cfg.Name)
	if err != nil {
		return nil, err
	}
	// If containers are missing, a concurrent "kluster delete" removed them, but may have missed the
	// new kubeconfig entry. Fail, so that the rollback removes the entry.
	if len(nodes) <= len(b.Cfg.Nodes) {
		return nil, fmt.Errorf("only %d of the cluster's %d containers still exist", len(nodes), len(b.Cfg.Nodes)+1)
	}
	s := &cluster.Summary{
		Name: b.Cfg.Name, Kubernetes: b.Facts.Kubernetes, Runtime: cluster.RuntimesOf(nodes), CNI: b.Cfg.Networking.CNI,
		Image: b.Image[b.Cfg.Nodes[0].Name], Server: server,
		Context: kubeContext(b.Batch), Kubeconfig: site.kubeconfig, Notes: b.Notes,
		Took: time.Since(b.Began), Nodes: nodes, Addons: b.Cfg.Addons,
	}
	s.Seconds = s.Took.Seconds()
	return s, nil
}
