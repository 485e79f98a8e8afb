// Package addon lists, installs and uninstalls cluster add-ons.
package addon

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/testimages"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Info describes an add-on and its state in a cluster.
type Info struct {
	Name        string   `json:"name"`
	Description string   `json:"description"`
	Requires    []string `json:"requires,omitempty"`
	Images      []string `json:"images,omitempty"` // full references
	// State is "installed", "incomplete" (the last install did not finish), or "" if the add-on is
	// not installed or no cluster was given.
	State string `json:"state,omitempty"`
}

// Options selects the add-ons to install or uninstall.
type Options struct {
	Cluster string
	Names   []string
	// Wait is the timeout, measured from the first change to the cluster.
	Wait time.Duration
}

// List returns the available add-ons. If a cluster is named, List also reports each add-on's state
// in that cluster, and includes add-ons that other kluster versions installed.
func List(ctx context.Context, env *cluster.Env, name string) ([]Info, error) {
	table, err := addonspec.Load()
	if err != nil {
		return nil, err
	}
	var have []record
	if name != "" {
		c, err := cluster.Connect(ctx, env, name)
		if err != nil {
			return nil, err
		}
		if have, err = readRecords(ctx, c.Dynamic); err != nil {
			return nil, err
		}
	}
	var infos []Info
	for _, a := range table.All() {
		j, err := NewJob(env, []string{a.Name})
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

// Install installs add-ons and their dependencies and returns their names. It builds and loads
// missing images, applies the manifests and waits for the workloads. An unknown name fails before
// any change. A failed add-on is rolled back; see [Job.Install].
func Install(ctx context.Context, env *cluster.Env, opt Options) (done []string, err error) {
	j, err := NewJob(env, opt.Names)
	if err != nil {
		return nil, err
	}
	how := change.Options{Kind: changespec.Addon, Cluster: opt.Cluster}
	c, err := change.Open(ctx, env, how) // without the lock, which must not wait for an image build
	if err != nil {
		return nil, err
	}
	nodes := c.Nodes()
	f, err := c.Facts(ctx)
	if err != nil {
		return nil, err
	}
	nodeConf, err := connectJob(ctx, c.Cluster, j, opt)
	if err != nil {
		return nil, err
	}
	step := env.Reporter.Step("Installing add-ons", 0)
	defer func() { step.End(err) }()
	held, err := testimages.ImagesOnNodes(ctx, nodes)
	if err != nil {
		return nil, err
	}
	lacking := testimages.MissingImages(j.Refs, held)
	// A node that is down gets the images when it starts.
	down := xslices.Filter(nodes, func(n cluster.Node) bool { return !n.IsRunning() })
	j.Nodes = append(testimages.NodesMissingImages(nodes, lacking), down...)
	defer j.Close()
	if err := j.Prepare(ctx, testimages.MissingAnywhere(lacking), step); err != nil {
		return nil, err
	}
	values := addonspec.Values{
		Cluster: opt.Cluster, Kubernetes: f.Kubernetes, Subnets: f.Subnets, PodSubnets: nodeConf.PodSubnets, ServiceSubnets: nodeConf.ServiceSubnets,
		SelfSignedKubelets: nodeConf.SelfSignedKubelet,
	}
	_, err = change.Run(ctx, env, how, func(ctx context.Context, _ *change.Change) error {
		ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.ReadyTimeoutError(opt.Wait))
		defer cancel()
		if err := j.Load(ctx, step); err != nil {
			return err
		}
		return j.Install(ctx, values, step)
	})
	if err != nil {
		return nil, err
	}
	for _, a := range j.All {
		done = append(done, a.Name)
	}
	return done, nil
}

// connectJob sets j.Client and checks that the cluster supports the add-ons to install. It returns
// the configuration of a control plane node.
func connectJob(ctx context.Context, c *cluster.Cluster, j *Job, opt Options) (nodespec.Node, error) {
	if err := c.Connect(ctx); err != nil { // it fails without a control plane
		return nodespec.Node{}, err
	}
	nodeConf, err := c.ControlPlanes()[0].Config(ctx)
	if err != nil {
		return nodespec.Node{}, err
	}
	if err := j.CheckFamilies(nodeConf.PodSubnets); err != nil {
		return nodespec.Node{}, err
	}
	j.Client = c.Dynamic
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.ReadyTimeoutError(opt.Wait))
	defer cancel()
	err = j.checkNetwork(ctx, nodeConf.CNI, c.Client)
	if err == nil {
		err = j.checkRuntime(ctx, c.Client)
	}
	return nodeConf, steps.WithCause(ctx, err)
}

// Uninstall deletes add-ons and waits until their objects are gone. Deleting a CRD also deletes the
// user's custom resources. Images stay on the nodes. Uninstall fails without changing anything if
// an add-on is not installed, is required by another add-on or by a VolumeSnapshot, or is the pod
// network.
func Uninstall(ctx context.Context, env *cluster.Env, opt Options) error {
	how := change.Options{Kind: changespec.Addon, Cluster: opt.Cluster}
	_, err := change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) error {
		if err := c.Connect(ctx); err != nil {
			return err
		}
		return uninstall(ctx, env, c.Dynamic, opt)
	})
	return err
}

func uninstall(ctx context.Context, env *cluster.Env, client dynamic.Interface, opt Options) (err error) {
	have, err := readRecords(ctx, client)
	if err != nil {
		return err
	}
	selected, err := selectForUninstall(have, opt.Names)
	if err != nil {
		return err
	}
	if err := checkNotNetwork(selected); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Wait, cluster.ReadyTimeoutError(opt.Wait))
	defer cancel()
	if err := checkNoSnapshots(ctx, client, selected); err != nil {
		return err
	}
	step := env.Reporter.Step("Removing add-ons", 0)
	defer func() { step.End(err) }()
	for _, r := range selected {
		one := step.Step(r.Name, 0)
		err := r.uninstall(ctx, client, one)
		one.End(err)
		if err != nil {
			return fmt.Errorf("add-on %s: %w", r.Name, err)
		}
	}
	return nil
}

// selectForUninstall returns the named add-ons in uninstall order: dependents first.
func selectForUninstall(have []record, names []string) ([]record, error) {
	var installed []string
	for _, r := range have {
		installed = append(installed, r.Name)
	}
	var selected []record
	for _, name := range names {
		i := slices.Index(installed, name)
		if i < 0 {
			return nil, failure.New(fmt.Sprintf("add-on %q is not installed", name),
				failure.Hint("installed add-ons: %s", cmp.Or(strings.Join(installed, ", "), "none")), failure.Exit(failure.CodeUsage))
		}
		for _, r := range have {
			if slices.Contains(r.Requires, name) && !slices.Contains(names, r.Name) {
				return nil, failure.New(fmt.Sprintf("add-on %q is required by %s", name, r.Name),
					failure.Hint("uninstall both: kluster addon uninstall %s %s", r.Name, name), failure.Exit(failure.CodeUsage))
			}
		}
		if !slices.ContainsFunc(selected, func(r record) bool { return r.Name == name }) {
			selected = append(selected, have[i])
		}
	}
	return dependentsFirst(selected), nil
}

func dependentsFirst(left []record) []record {
	var out []record
	for len(left) > 0 {
		i := slices.IndexFunc(left, func(r record) bool {
			return !slices.ContainsFunc(left, func(o record) bool { return slices.Contains(o.Requires, r.Name) })
		})
		i = max(i, 0) // a dependency cycle must not block the uninstall
		out, left = append(out, left[i]), slices.Delete(slices.Clone(left), i, i+1)
	}
	return out
}
