package change

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/maker"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// AddOptions say which nodes a cluster gets.
type AddOptions struct {
	Cluster string
	Role    nodespec.Role
	Count   int
	// Runtime and OCIRuntime run their containers; "" for those of the first control
	// plane. Image is what they are made of; "" for one that the cluster has, else for the
	// one that a create would take.
	Runtime, OCIRuntime, Image string
	// Wait bounds the time from the start of the nodes until they are ready, and every
	// other step.
	Wait time.Duration
}

// Added is what an add leaves.
type Added struct {
	Cluster string             `json:"cluster"`
	Nodes   []cluster.NodeInfo `json:"nodes"` // the new ones
	Notes   []string           `json:"notes,omitempty"`
	Seconds float64            `json:"seconds"`
}

// addedLabel, on a node that was added, holds the ID of that change, so that one that
// failed takes back its own nodes alone.
const addedLabel = "io.kluster.added"

// addition is an add under way. Nodes are made as a create makes them.
type addition struct {
	*maker.Batch
	m        *Manager
	add      AddOptions
	change   string // its ID
	machines []provider.Node
	had      []cluster.Member // the nodes of before
	source   cluster.Member   // the control plane that the others' files are taken from
	cluster  clusterDocs
	shared   *cluster.Shared
	joins    map[string]nodespec.File // nodespec.JoinFile of each control plane
	// readies reports whether nodes can be expected to get Ready: without a pod network
	// they do not.
	readies bool
}

func addPlan() []steps.Step[*addition] {
	return []steps.Step[*addition]{
		{Name: "check", Run: steps.Quiet((*addition).check)},
		{Name: "files", Limit: (*addition).bounded, Run: steps.Quiet((*addition).collect)},
		{Name: "leader election", Limit: (*addition).bounded, Run: steps.Quiet((*addition).electLeaders)},
		{Name: "nodes", Limit: (*addition).bounded, Run: steps.Quiet((*addition).createNodes), Undo: (*addition).removeNodes},
		{Name: "pod network", When: (*addition).mayNeedNetwork, Limit: (*addition).bounded, Run: (*addition).loadNetwork},
		// One after the other: etcd takes one new member at a time, which learns before it votes.
		{Name: "control plane", Limit: (*addition).bounded, Run: (*addition).joinControlPlanes},
		{Name: "readiness", Limit: (*addition).bounded, Run: (*addition).waitReady},
		// Those that kubelets may not give to their own nodes.
		{Name: "labels", Limit: (*addition).bounded, Run: steps.Quiet((*addition).labelNodes)},
		// The nodes' proxies and the load balancer know the new control planes.
		{Name: "API servers", Limit: (*addition).bounded, Run: steps.Quiet((*addition).announce), Undo: (*addition).takeBackAPIServers},
		{Name: "record", Limit: (*addition).bounded, Run: steps.Quiet((*addition).record)},
	}
}

// AddNodes gives a cluster that runs more nodes, with what the others have, and returns
// when they are ready. If that fails, whatever it has made is removed again: machines,
// members of etcd, nodes of the API.
func (m *Manager) AddNodes(ctx context.Context, opt AddOptions) (*Added, error) {
	began := time.Now()
	if err := opt.wanted(); err != nil {
		return nil, err
	}
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	// Before the lock: an image may have to be built, and others can work meanwhile.
	if err := m.bringImage(ctx, &opt, machines); err != nil {
		return nil, err
	}
	ctx, unlock, err := m.Lock(ctx, cluster.AddWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := m.finishSwaps(ctx, opt.Cluster, machines); err != nil {
		return nil, err
	}
	if _, err := m.clearAdded(ctx, opt.Cluster); err != nil {
		return nil, err
	}
	a := &addition{Batch: maker.New(m.Manager, &config.Cluster{Name: opt.Cluster}), m: m, add: opt, change: rand.Text()}
	whole := m.Reporter.Step(opt.title(), 0)
	err = steps.Run(ctx, a, whole, changeBack, addPlan())
	whole.End(err)
	if err != nil {
		return nil, err
	}
	added := &Added{Cluster: opt.Cluster, Nodes: []cluster.NodeInfo{}, Notes: a.Notes}
	for _, n := range a.Cfg.Nodes {
		info := cluster.Describe(a.Nodes[n.Name])
		info.State, info.Runtime = string(provider.StateRunning), n.Runtime
		added.Nodes = append(added.Nodes, info)
	}
	added.Seconds = time.Since(began).Seconds()
	return added, nil
}

// title says what is added, in a few words.
func (o AddOptions) title() string {
	what := strings.ReplaceAll(string(o.Role), "-", " ")
	if o.Count == 1 {
		return "adding a " + what
	}
	return fmt.Sprintf("adding %d %ss", o.Count, what)
}

// wanted checks that what is asked for can be had at all.
func (o AddOptions) wanted() error {
	var errs []error
	if o.Role != nodespec.RoleControlPlane && o.Role != nodespec.RoleWorker {
		errs = append(errs, fmt.Errorf("no role %q", o.Role))
	}
	if o.Count < 1 || o.Count > config.MaxNodes {
		errs = append(errs, fmt.Errorf("from 1 to %d nodes can be added, not %d", config.MaxNodes, o.Count))
	}
	if o.Runtime != "" {
		_, err := cri.Get(o.Runtime)
		errs = append(errs, err, cri.Together(o.Runtime, o.OCIRuntime))
	}
	if o.OCIRuntime != "" {
		_, err := cri.GetOCI(o.OCIRuntime)
		errs = append(errs, err)
	}
	if err := errors.Join(errs...); err != nil {
		return &cluster.InputError{Err: err}
	}
	return nil
}

// controlPlanesAdded reports whether the new nodes are such.
func (a *addition) controlPlanesAdded() bool { return a.add.Role == nodespec.RoleControlPlane }

// removeNodes takes back all that the add has made.
func (a *addition) removeNodes(ctx context.Context) error {
	nodes, err := a.m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: a.Cfg.Name, addedLabel: a.change})
	if err != nil {
		return err
	}
	return a.m.removeAdded(ctx, a.Cfg.Name, nodes)
}
