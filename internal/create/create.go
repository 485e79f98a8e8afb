// Package create creates clusters by running a plan of named steps. If the plan fails or is
// interrupted, everything it created is removed.
package create

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/prepare"
	"github.com/kluster-project/kluster/internal/registry"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Options configures Run and Check.
type Options struct {
	Config *clusterconfig.Cluster
	// ID identifies this attempt to create the cluster, in container labels. It is random if empty.
	ID string
	// Wait limits the time from starting the nodes until the cluster is ready.
	Wait time.Duration
	// ReadyLimit, if set, is a soft timeout for the cluster to become ready. When it expires, Run
	// warns and continues instead of failing.
	ReadyLimit time.Duration
	// Retain keeps the nodes of a failed create for debugging.
	Retain bool
	// KeepReady skips the rollback if the cluster is already ready when a later step fails or is
	// interrupted, such as installing add-ons or applying the configuration's "prepare" section.
	KeepReady bool
	// Kubeconfig is the file to merge the cluster's entry into. If empty, the default kubeconfig is
	// used.
	Kubeconfig string
	// NoKubeconfig skips updating any kubeconfig file.
	NoKubeconfig bool
	// From, if set, is the snapshot to restore. The cluster reuses the snapshot's CAs unless NewCA
	// is set.
	From  *snapshotfmt.Snapshot
	NewCA bool
}

// creation holds the state of one Run call.
type creation struct {
	*provision.Batch
	opt Options
	// waitCtx returns the context that enforces the Options.Wait timeout.
	waitCtx     func() context.Context
	diskWatcher sync.WaitGroup // the goroutine that polls free disk space
	releaseTurn func()         // releases the concurrency slot (see turn.go); nil if none is held
	created     bool           // there may be containers or networks to roll back
	kept        bool           // keep the cluster even if its add-ons fail

	host            provider.Host
	hostRanges      []netip.Prefix // address ranges of the cluster in which the nodes run as pods
	access          provider.Access
	pauseImage      string
	mirrors         map[string][]nodespec.Mirror // by source, such as nodespec.MirrorsOfUser
	images          ownImages
	secrets         []nodespec.File // registry credentials for every node
	kubeconfig      string          // absolute path of the kubeconfig file to add the cluster to
	entry           []byte          // the cluster's own kubeconfig
	merged          bool            // the cluster may have been added to the kubeconfig file
	publishesOnNode bool            // the host's API port maps directly to the single control plane node
	server          string          // URL of the API as seen from the host
	dnsRuns         chan struct{}   // closed once the cluster DNS pods are running

	addons  *addon.Job // the requested add-ons, or nil
	network *addon.Job // the pod network add-on, or nil

	preparation    *prepare.Job // the prepare section, or nil
	keptUnprepared bool         // keep the cluster although applying Cfg.Prepare failed

	kubelets map[string]*nodeimages.Parts // kubelets that are older than the cluster's version, keyed by version
	restored restoration
}

// Run creates a cluster and waits until it is ready and its add-ons are installed. On failure it
// removes everything it created, unless Options.Retain or Options.KeepReady applies.
func Run(ctx context.Context, env *cluster.Env, opt Options) (*cluster.Summary, error) {
	self, err := clusterlock.ThisProcess()
	if err != nil {
		return nil, err
	}
	// Lock the cache so that a concurrent prune cannot remove the node image. Ignore errors: if the
	// cache cannot be locked, it cannot be pruned either.
	if release, err := cache.UseCache(ctx, env.CacheDir); err == nil {
		defer release()
	}
	cfg := *opt.Config
	c := &creation{Batch: provision.New(traced(ctx, env), &cfg), opt: opt, dnsRuns: make(chan struct{})}
	c.ID = cmp.Or(opt.ID, rand.Text())
	c.mirrors = map[string][]nodespec.Mirror{nodespec.MirrorsOfCaches: registry.MirrorsOf(registry.Specs(cfg.Registries))}
	c.Labels = map[string]string{
		nodespec.LabelCluster:  opt.Config.Name,
		nodespec.LabelCreation: c.ID,
		nodespec.LabelCreator:  self.String(),
	}
	defer clusterlock.Hold(ctx, env.Provider, provider.Selector{nodespec.LabelCluster: cfg.Name, nodespec.LabelCreation: c.ID, nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}, nil)()
	bounded, release := context.WithCancel(ctx)
	defer func() {
		release()
		c.diskWatcher.Wait()
	}()
	c.waitCtx = c.limit(bounded)
	var s *cluster.Summary
	// There is no per-step rollback. On failure, c.fail collects the logs and removes everything.
	if err = steps.Run(ctx, c, c.Reporter, steps.Back{}, c.plan()); err == nil {
		s, err = c.summary(ctx)
		err = steps.WithCause(ctx, err)
	}
	c.endTurn()
	c.addons.Close()
	c.network.Close()
	c.closeKubelets()
	err = cmp.Or(err, c.restored.close())
	trace.FromContext(ctx).Finish() // keep log collection and rollback out of the trace
	if err != nil {
		return nil, c.fail(ctx, err)
	}
	return s, nil
}

const (
	// engineRestartTimeout is how long a rollback waits for an unreachable container engine.
	// Without the wait, the half-created cluster would reappear when the engine restarts.
	engineRestartTimeout = time.Minute
	enginePollInterval   = 500 * time.Millisecond
)

// nodesWith returns the configured nodes of a role.
func (c *creation) nodesWith(role nodespec.Role) []clusterconfig.Node {
	return xslices.Filter(c.Cfg.Nodes, func(n clusterconfig.Node) bool { return n.Role == role })
}

// eachNode runs f concurrently for all nodes of a role.
func (c *creation) eachNode(ctx context.Context, role nodespec.Role, f func(context.Context, provider.Node) error) error {
	return xslices.Parallel(ctx, c.nodesWith(role), func(ctx context.Context, n clusterconfig.Node) error { return f(ctx, c.Nodes[n.Name]) })
}

const ephemeralNote = "this cluster is ephemeral: etcd does not sync to disk, so it does not survive a host crash or power loss"

// summary describes the new cluster, based on the engine's current state.
func (c *creation) summary(ctx context.Context) (*cluster.Summary, error) {
	if c.Nodes[c.Cfg.Nodes[0].Name].Ephemeral {
		c.Note("the nodes have no PVCs: a node loses its disk if its pod is deleted or evicted")
	} else if c.Cfg.Ephemeral {
		c.Note(ephemeralNote)
	}
	if addr := c.Facts.VirtualAddr(); addr.IsValid() {
		c.Note(fmt.Sprintf("API server virtual IP (fails over between control plane nodes): https://%s", netip.AddrPortFrom(addr, nodespec.APIServerPort)))
	}
	for _, note := range hostcheck.Exposed(c.Cfg.Networking) {
		c.Note(note)
	}
	if c.access.Unrouted {
		c.Note("LoadBalancer and node addresses are not reachable from the host; " +
			"forward a host port to a LoadBalancer Service with: kluster port add 8080:80 --cluster " + c.Cfg.Name)
	}
	if from := c.opt.From; from != nil && len(from.Content.Replaced()) > 0 {
		c.Note("the snapshot does not contain the local builds of " + strings.Join(from.Content.Replaced(), ", ") + "; install them again with kluster component")
	}
	if from := c.opt.From; from != nil && len(from.Content.NodesWithoutData()) > 0 {
		c.Note("the snapshot does not contain the volumes and images of " + strings.Join(from.Content.NodesWithoutData(), ", ") + ", which did not run when it was saved")
	}
	c.noteRuntimes()
	nodes, err := cluster.Nodes(ctx, c.Env.Provider, c.Cfg.Name)
	if err != nil {
		return nil, err
	}
	// If containers are missing, a concurrent "kluster delete" removed them, but may have missed the
	// new kubeconfig entry. Fail, so that the rollback removes the entry.
	if len(nodes) <= len(c.Cfg.Nodes) {
		return nil, fmt.Errorf("only %d of the cluster's %d containers still exist", len(nodes), len(c.Cfg.Nodes)+1)
	}
	s := &cluster.Summary{
		Name: c.Cfg.Name, Kubernetes: c.Facts.Kubernetes, Runtime: cluster.RuntimesOf(nodes), CNI: c.Cfg.Networking.CNI,
		Image: c.Image[c.Cfg.Nodes[0].Name], Server: c.server,
		Context: c.kubeContext(), Kubeconfig: c.kubeconfig, Notes: c.Notes,
		Took: time.Since(c.Began), Nodes: nodes, Addons: c.Cfg.Addons,
	}
	s.Seconds = s.Took.Seconds()
	return s, nil
}
