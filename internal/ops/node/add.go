// Package node adds nodes to a running cluster and removes them.
package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AddOptions configures Add.
type AddOptions struct {
	Cluster string
	Role    nodespec.Role
	Count   int
	// Runtime and OCIRuntime may have versions. They default to those of the first running control plane.
	Runtime, OCIRuntime string
	// Image is the node image. By default, an existing node's image is reused if it has both runtimes.
	Image string
	// Wait is the timeout for each step, including the wait for the nodes to become ready.
	Wait time.Duration
}

// Added is the result of Add.
type Added struct {
	Cluster string             `json:"cluster"`
	Nodes   []cluster.NodeInfo `json:"nodes"` // only the new nodes
	Notes   []string           `json:"notes,omitempty"`
	Seconds float64            `json:"seconds"`
	outcome.Outcome
}

// addition is the state of one Add call. It provisions nodes the same way as "kluster create".
type addition struct {
	locked   *change.Change
	batch    *provision.Batch
	add      AddOptions
	image    string              // the new nodes' image; until the step "check", it is "" if an existing node has it
	runtimes clusterconfig.Node  // the new nodes' runtimes
	change   string              // unique ID of this Add call
	existing []apiservers.Member // the nodes that existed before Add
	source   apiservers.Member   // the control plane that new nodes copy their files from
	cluster  clusterDocs
	images   *clusterimages.Images
	// The step "check" sets placed, and "files" sets rendered.
	placed   *provision.Placed
	rendered *provision.Rendered
	shared   *provision.Shared
	joins    map[string]nodespec.File // nodespec.JoinFile of each new control plane
	// expectReady is true if the new nodes should become Ready. Without a pod network, nodes never
	// become Ready.
	expectReady bool
}

func (a *addition) plan() []steps.Step[*addition] {
	var joining string // the step has no title if only workers are added
	if a.controlPlanesAdded() {
		joining = "Joining the control plane"
	}
	return []steps.Step[*addition]{
		{Name: "check", Title: "Running preflight checks", Run: steps.Quiet((*addition).check)},
		{Name: "files", Limit: (*addition).bounded, Run: steps.Quiet((*addition).collect)},
		{Name: "image list", Limit: (*addition).bounded, Run: steps.Quiet((*addition).surveyImages)},
		{Name: "leader election", Limit: (*addition).bounded, Run: steps.Quiet((*addition).electLeaders)},
		{Name: "nodes", Title: "Starting " + status.Count(a.add.Count, "node"), Limit: (*addition).bounded, Run: steps.Quiet((*addition).createNodes), Undo: (*addition).removeNodes},
		{Name: "images", Title: "Copying images", When: (*addition).needsImages, Limit: (*addition).bounded, Run: (*addition).copyImages},
		// Join one at a time, because etcd accepts only one learner at a time.
		{Name: "control plane", Title: joining, Limit: (*addition).bounded, Run: (*addition).joinControlPlanes},
		{Name: "readiness", Title: "Waiting for nodes", Limit: (*addition).bounded, Run: (*addition).waitReady},
		// Apply the labels that a kubelet is not allowed to set on its own node.
		{Name: "labels", Limit: (*addition).bounded, Run: steps.Quiet((*addition).labelNodes)},
		// Add the new control planes to the nodes' API proxies and to the load balancer.
		{Name: "API servers", Limit: (*addition).bounded, Run: steps.Quiet((*addition).announce), Undo: (*addition).restoreAPIServers},
		{Name: "record", Limit: (*addition).bounded, Run: steps.Quiet((*addition).record)},
	}
}

// Add adds nodes to a running cluster, configured like the existing ones, and waits until they are
// ready. On failure it removes the containers, etcd members and Node objects that it created.
func Add(ctx context.Context, env *cluster.Env, opt AddOptions) (*Added, error) {
	began := time.Now()
	if err := opt.validate(); err != nil {
		return nil, err
	}
	a := &addition{batch: provision.New(env, &clusterconfig.Cluster{Name: opt.Cluster}), add: opt, change: rand.Text()}
	how := change.Options{Kind: changespec.Add, Cluster: opt.Cluster, Timeout: opt.Wait, Prepare: a.prepare}
	isAdded := false
	o, err := change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) error {
		err := a.run(ctx, c)
		isAdded = err == nil
		return err
	})
	if err != nil && isAdded {
		return nil, fmt.Errorf("the new nodes are kept, but the wait for the cluster has ended early: %w", err)
	}
	if err != nil {
		return nil, err
	}
	added := &Added{Cluster: opt.Cluster, Nodes: []cluster.NodeInfo{}, Notes: a.batch.Notes, Outcome: o}
	for _, n := range a.batch.Cfg.Nodes {
		info := cluster.Describe(a.batch.Nodes[n.Name])
		info.State, info.Runtime = string(provider.StateRunning), n.Runtime
		added.Nodes = append(added.Nodes, info)
	}
	added.Seconds = time.Since(began).Seconds()
	return added, nil
}

func (a *addition) prepare(ctx context.Context, c *change.Change) (err error) {
	a.image, err = ensureImage(ctx, c.Env, a.add, c.Machines)
	return err
}

func (a *addition) run(ctx context.Context, c *change.Change) (err error) {
	a.locked = c
	if _, err := clearAdded(ctx, c); err != nil {
		return err
	}
	whole := c.Reporter.Step(a.add.title(), 0)
	defer func() { whole.End(err) }()
	return steps.Run(ctx, a, whole, rollback, a.plan())
}

// title returns the progress title, such as "Adding 2 workers".
func (o AddOptions) title() string {
	what := strings.ReplaceAll(string(o.Role), "-", " ")
	if o.Count == 1 {
		return "Adding a " + what
	}
	return fmt.Sprintf("Adding %d %ss", o.Count, what)
}

func (o AddOptions) validate() error {
	var errs []error
	if o.Role != nodespec.RoleControlPlane && o.Role != nodespec.RoleWorker {
		errs = append(errs, fmt.Errorf("unknown role %q", o.Role))
	}
	if o.Count < 1 || o.Count > clusterconfig.MaxNodes {
		errs = append(errs, fmt.Errorf("invalid node count %d: must be from 1 to %d", o.Count, clusterconfig.MaxNodes))
	}
	choice, err := cri.Parse(o.Runtime, o.OCIRuntime)
	errs = append(errs, err, choice.CheckOCI())
	if err := errors.Join(errs...); err != nil {
		return &cluster.InputError{Err: err}
	}
	return nil
}

func (a *addition) controlPlanesAdded() bool { return a.add.Role == nodespec.RoleControlPlane }

// removeNodes removes the nodes that this Add call created.
func (a *addition) removeNodes(ctx context.Context) error {
	nodes, err := a.batch.Select(ctx, provider.Selector{nodespec.LabelCluster: a.batch.Cfg.Name, clusterlock.AddedLabel: a.change})
	if err != nil {
		return err
	}
	return removeAdded(ctx, a.locked, nodes)
}
