package create

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/maker"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/internal/trace"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Options say what to create and how.
type Options struct {
	Config *config.Cluster
	// Wait bounds the time from the start of the nodes to a ready cluster.
	Wait time.Duration
	// Patience is how long to wait for readiness at most, after which the cluster is taken as
	// it is; 0 for as long as Wait.
	Patience time.Duration
	// Retain keeps what a failed create has made, for a look.
	Retain bool
	// KeepReady keeps a cluster that is ready when its add-ons fail, or are interrupted.
	KeepReady bool
	// Kubeconfig is the file to merge into; "" for the usual rules.
	Kubeconfig string
	// NoKubeconfig merges into none.
	NoKubeconfig bool
	// From, if not nil, is what the cluster begins with; under its authorities, unless NewCA.
	From  *snapshot.Snapshot
	NewCA bool
}

// creation is a create under way.
type creation struct {
	*maker.Batch
	opt Options
	// waiting is limit, once the create has begun.
	waiting func() context.Context
	looking sync.WaitGroup // who looks at the disk meanwhile
	turn    func()         // ends it; nil without one
	made    bool           // objects may exist
	kept    bool           // the cluster is its user's, whatever becomes of its add-ons

	host            provider.Host
	hostRanges      []netip.Prefix // of the host cluster
	access          provider.Access
	pauseImage      string
	mirrors         map[string][]nodespec.Mirror // by source, nodespec.MirrorsOfUser and so on
	images          ownImages
	secrets         []nodespec.File // credentials of registries, for every node
	kubeconfig      string          // absolute path of the file that the entry goes into
	entry           []byte          // the cluster's own kubeconfig
	merged          bool            // that file may hold the entry
	publishesOnNode bool            // the only control plane publishes the API, not the load balancer
	server          string          // the API's URL on the host
	dnsRuns         chan struct{}   // closed when the pods of cluster DNS run

	addons  *addon.Job // those that were asked for, nil if none were
	network *addon.Job // the pod network, nil if it is no add-on

	kubelets map[string]*images.Parts // by version, those that are older than the cluster's
	restored restoration
}

// Create makes a cluster and returns when it is ready and has its add-ons, or removes
// whatever it has made and says why; see Options.KeepReady.
func (m *Manager) Create(ctx context.Context, opt Options) (*cluster.Summary, error) {
	self, err := cluster.ThisProcess()
	if err != nil {
		return nil, err
	}
	// Keeps Prune from the image that is about to be used. A cache that cannot be locked
	// cannot be pruned either.
	if release, err := cache.UseCache(ctx, m.CacheDir); err == nil {
		defer release()
	}
	cfg := *opt.Config
	c := &creation{Batch: maker.New(traced(ctx, m.Manager), &cfg), opt: opt, dnsRuns: make(chan struct{})}
	c.ID = rand.Text()
	c.mirrors = map[string][]nodespec.Mirror{nodespec.MirrorsOfCaches: registry.MirrorsOf(registry.Specs(cfg.Registries))}
	c.Labels = map[string]string{
		nodespec.LabelCluster:  opt.Config.Name,
		nodespec.LabelCreation: c.ID,
		nodespec.LabelCreator:  self.String(),
	}
	defer m.Hold(ctx, provider.Selector{nodespec.LabelCluster: cfg.Name, nodespec.LabelCreation: c.ID, nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}, nil)()
	bounded, release := context.WithCancel(ctx)
	defer func() {
		release()
		c.looking.Wait()
	}()
	c.waiting = c.limit(bounded)
	var s *cluster.Summary
	// A create is undone whole, after a look at what went wrong; see fail.
	if err = steps.Run(ctx, c, c.Reporter, steps.Back{}, createPlan()); err == nil {
		s, err = c.summary(ctx)
		err = steps.WithCause(ctx, err)
	}
	c.endTurn()
	c.addons.Close()
	c.network.Close()
	c.closeKubelets()
	err = cmp.Or(err, c.restored.close())
	trace.FromContext(ctx).Finish() // what follows is no part of the create
	if err != nil {
		return nil, c.fail(ctx, err)
	}
	return s, nil
}

const (
	// engineBack is how long a roll-back waits for an engine that does not answer:
	// one that is restarted brings back what the create had made.
	engineBack = time.Minute
	// engineLook is the pause between looks.
	engineLook = 500 * time.Millisecond
)

// eachNode runs f for all nodes of a role at once.
func (c *creation) eachNode(ctx context.Context, role nodespec.Role, f func(context.Context, provider.Node) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range c.Cfg.Nodes {
		if n.Role == role {
			g.Go(func() error { return f(ctx, c.Nodes[n.Name]) })
		}
	}
	return g.Wait()
}

// ephemeralNote is what the user of an ephemeral cluster must know.
const ephemeralNote = "ephemeral: this cluster does not survive a power cut or a crash of its host, since etcd does not wait for the disk"

// summary describes what was made, as the engine sees it now.
func (c *creation) summary(ctx context.Context) (*cluster.Summary, error) {
	if c.Nodes[c.Cfg.Nodes[0].Name].Ephemeral {
		c.Note("the nodes have no claims: one whose pod is deleted or evicted loses its disk")
	} else if c.Cfg.Ephemeral {
		c.Note(ephemeralNote)
	}
	if addr := c.Facts.VirtualAddr(); addr.IsValid() {
		c.Note(fmt.Sprintf("virtual address of the API, which moves between the control planes: https://%s", netip.AddrPortFrom(addr, nodespec.APIServerPort)))
	}
	for _, note := range cluster.Exposed(c.Cfg.Networking) {
		c.Note(note)
	}
	if c.access.Unrouted {
		c.Note("LoadBalancer and node addresses are not reachable from the host; " +
			"forward a host port to a LoadBalancer Service with: kluster port add 8080:80 --cluster " + c.Cfg.Name)
	}
	c.noteRuntimes()
	nodes, err := c.Manager.Nodes(ctx, c.Cfg.Name)
	if err != nil {
		return nil, err
	}
	// A delete that began before the kubeconfig was written does not know of the entry.
	if len(nodes) <= len(c.Cfg.Nodes) {
		return nil, fmt.Errorf("%d of its %d machines are left", len(nodes), len(c.Cfg.Nodes)+1)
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
