package addon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/suiteimages"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// Info is an add-on, and whether a cluster has it.
type Info struct {
	Name        string   `json:"name"`
	Description string   `json:"description"`
	Requires    []string `json:"requires,omitempty"`
	Images      []string `json:"images,omitempty"` // whole names
	// State is "installed", "incomplete" (an install has not ended well), or "" if the
	// cluster does not have it or none was asked.
	State string `json:"state,omitempty"`
}

// Options say what to install or uninstall.
type Options struct {
	Cluster string
	Names   []string
	// Wait bounds the time from the first change of the cluster to the end.
	Wait time.Duration
}

// Addons lists the add-ons that there are, and with a cluster which of them, and
// perhaps others of another kluster, it has.
func (m *Manager) Addons(ctx context.Context, cluster string) ([]Info, error) {
	table, err := addons.Load()
	if err != nil {
		return nil, err
	}
	var have []record
	if cluster != "" {
		client, err := m.dynamicOf(ctx, cluster)
		if err != nil {
			return nil, err
		}
		if have, err = readRecords(ctx, client); err != nil {
			return nil, err
		}
	}
	var infos []Info
	for _, a := range table.All() {
		j, err := m.NewJob([]string{a.Name})
		if err != nil {
			return nil, err
		}
		infos = append(infos, Info{Name: a.Name, Description: a.Description, Requires: a.Requires, Images: j.Refs})
	}
	for _, r := range have {
		i := slices.IndexFunc(infos, func(info Info) bool { return info.Name == r.Name })
		if i < 0 {
			i = len(infos)
			infos = append(infos, Info{Name: r.Name, Description: "installed by another version of kluster", Requires: r.Requires})
		}
		infos[i].State = r.state()
	}
	return infos, nil
}

func (r record) state() string {
	if r.Installed {
		return "installed"
	}
	return "incomplete"
}

// dynamicOf is a client of a cluster.
func (m *Manager) dynamicOf(ctx context.Context, cluster string) (dynamic.Interface, error) {
	_, client, err := m.ClientsOf(ctx, cluster)
	return client, err
}

// InstallAddons installs add-ons, and those that they require, in a cluster: images
// that nodes lack are built and loaded, manifests applied, and what they start waited
// for. It gives the names of all that are installed now. Unknown names change nothing;
// an add-on that fails is removed again unless it was there before.
func (m *Manager) InstallAddons(ctx context.Context, opt Options) (done []string, err error) {
	j, err := m.NewJob(opt.Names)
	if err != nil {
		return nil, err
	}
	nodes, f, err := m.MachinesOf(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	nodeConf, err := m.aim(ctx, j, opt, nodes)
	if err != nil {
		return nil, err
	}
	step := m.Reporter.Step("add-ons", 0)
	defer func() { step.End(err) }()
	held, err := suiteimages.New(m.Manager).HeldImages(ctx, nodes)
	if err != nil {
		return nil, err
	}
	lacking := suiteimages.LackingImages(j.Refs, held)
	j.Nodes = suiteimages.LackingNodes(nodes, lacking)
	defer j.Close()
	if err := j.Prepare(ctx, suiteimages.AnyLacks(lacking), step); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.LateReady(opt.Wait))
	defer cancel()
	if err := j.Load(ctx, step); err != nil {
		return nil, err
	}
	values := addons.Values{
		Cluster: opt.Cluster, Kubernetes: f.Kubernetes, Subnets: f.Subnets, PodSubnets: nodeConf.PodSubnets, ServiceSubnets: nodeConf.ServiceSubnets,
		SelfSignedKubelets: nodeConf.SelfSignedKubelet,
	}
	if err := j.Install(ctx, values, step); err != nil {
		return nil, err
	}
	for _, a := range j.All {
		done = append(done, a.Name)
	}
	return done, nil
}

// aim connects a job with its cluster, if that can take it, and gives what a control plane
// was told at its start.
func (m *Manager) aim(ctx context.Context, j *Job, opt Options, nodes []provider.Node) (nodespec.Node, error) {
	client, dynamic, err := m.ClientsOf(ctx, opt.Cluster)
	if err != nil {
		return nodespec.Node{}, err
	}
	i := slices.IndexFunc(nodes, cluster.IsControlPlane)
	if i < 0 {
		return nodespec.Node{}, cluster.ErrNoAPI
	}
	nodeConf, err := m.NodeConf(ctx, nodes[i])
	if err != nil {
		return nodespec.Node{}, err
	}
	j.Client = dynamic
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.LateReady(opt.Wait))
	defer cancel()
	err = j.refuseNetwork(ctx, nodeConf.CNI, client)
	if err == nil {
		err = j.refuseRuntime(ctx, client)
	}
	return nodeConf, steps.WithCause(ctx, err)
}

// UninstallAddons removes add-ons from a cluster with all that they own, and returns
// when nothing of them is left; custom resources that users made go with their kinds.
// Images stay in the nodes. One that is not installed, that another requires or that is the
// pod network is an error that changes nothing.
func (m *Manager) UninstallAddons(ctx context.Context, opt Options) (err error) {
	client, err := m.dynamicOf(ctx, opt.Cluster)
	if err != nil {
		return err
	}
	have, err := readRecords(ctx, client)
	if err != nil {
		return err
	}
	going, err := leaving(have, opt.Names)
	if err != nil {
		return err
	}
	if err := keepNetwork(going); err != nil {
		return err
	}
	step := m.Reporter.Step("removing add-ons", 0)
	defer func() { step.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.LateReady(opt.Wait))
	defer cancel()
	for _, r := range going {
		one := step.Step(r.Name, 0)
		err := r.uninstall(ctx, client, one)
		one.End(err)
		if err != nil {
			return fmt.Errorf("add-on %s: %w", r.Name, err)
		}
	}
	return nil
}

// leaving are the records of the named add-ons, those that require others first.
func leaving(have []record, names []string) ([]record, error) {
	var installed []string
	for _, r := range have {
		installed = append(installed, r.Name)
	}
	var going []record
	for _, name := range names {
		i := slices.Index(installed, name)
		if i < 0 {
			return nil, failure.New(fmt.Sprintf("add-on %q is not installed", name),
				failure.Hint("installed: %s", cmp.Or(strings.Join(installed, ", "), "none")), failure.Exit(failure.CodeUsage))
		}
		for _, r := range have {
			if slices.Contains(r.Requires, name) && !slices.Contains(names, r.Name) {
				return nil, failure.New(fmt.Sprintf("add-on %q is required by %s", name, r.Name),
					failure.Hint("uninstall both: kluster addon uninstall %s %s", r.Name, name), failure.Exit(failure.CodeUsage))
			}
		}
		if !slices.ContainsFunc(going, func(r record) bool { return r.Name == name }) {
			going = append(going, have[i])
		}
	}
	return dependentsFirst(going), nil
}

// dependentsFirst puts add-ons before those that they require.
func dependentsFirst(left []record) []record {
	var out []record
	for len(left) > 0 {
		i := slices.IndexFunc(left, func(r record) bool {
			return !slices.ContainsFunc(left, func(o record) bool { return slices.Contains(o.Requires, r.Name) })
		})
		i = max(i, 0) // records that go in circles are nobody's doing, and no reason to stay
		out, left = append(out, left[i]), slices.Delete(slices.Clone(left), i, i+1)
	}
	return out
}
