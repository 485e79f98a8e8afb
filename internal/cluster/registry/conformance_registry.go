package registry

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Name is the name of a cluster's registry, which not every cluster has.
func Name(cluster string) string { return cluster + "-registry" }

const (
	// registryOf is the registry whose images a cluster's own one has.
	registryOf   = "registry.k8s.io"
	registryPort = 5000
	// Folder holds the images, and is in every node image.
	Folder = "/srv"
	// filledFile appears when all of them are there.
	filledFile = Folder + "/filled"
	// registryTime bounds the registry's start, and registryPoll is how often it is
	// asked whether it answers.
	registryTime = 20 * time.Second
	registryPoll = 100 * time.Millisecond
	// registryLabel holds the digest of the images that a registry serves.
	registryLabel = "io.kluster.registry"
)

// EnsureRegistry gives a cluster a registry with the conformance images that tests
// pull although the nodes have them, and makes the nodes ask it first. What is there
// already stays; a version whose tests pull nothing needs none.
func (m *Manager) EnsureRegistry(ctx context.Context, cluster string) (err error) {
	step := m.Reporter.Step("registry", 0)
	defer func() { step.End(err) }()
	nodes, f, err := m.MachinesOf(ctx, cluster)
	if err != nil {
		return err
	}
	refs, err := pulledImages(f.Kubernetes)
	if err != nil || len(refs) == 0 {
		return err
	}
	release, err := cache.UseCache(ctx, m.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	images, err := images.New(m.Manager).BuildArchive(ctx, f.Kubernetes, refs, step)
	if err != nil {
		return err
	}
	r := registry{m: m, cluster: cluster, nodes: nodes, facts: f, images: images}
	if err := r.ensure(ctx); err != nil {
		return fmt.Errorf("registry of cluster %q: %w", cluster, err)
	}
	return r.mirror(ctx)
}

// pulledImages are the conformance images that a test always pulls.
func pulledImages(kubernetes string) ([]string, error) {
	all, err := nodeimage.ConformanceImages(kubernetes)
	if err != nil {
		return nil, err
	}
	var refs []string
	for _, img := range all {
		if img.Pulled {
			refs = append(refs, img.Ref)
		}
	}
	return refs, nil
}

// registry is the registry of a cluster, made or to be made.
type registry struct {
	m       *Manager
	cluster string
	nodes   []provider.Node // of the cluster, without it
	facts   cluster.Facts
	images  images.Archive
}

// ensure makes the registry, unless there is one that serves the same images.
func (r *registry) ensure(ctx context.Context) error {
	had, err := r.m.Provider.Nodes(ctx, r.selector())
	if err != nil {
		return err
	}
	same := func(n provider.Node) bool { return n.Labels[registryLabel] == r.images.Digest() }
	if i := slices.IndexFunc(had, same); i >= 0 {
		if err := r.m.Provider.StartNode(ctx, had[i].ID); err != nil {
			return err
		}
		return r.answers(ctx, had[i])
	}
	if len(had) > 0 {
		if err := r.m.Provider.Remove(ctx, r.selector()); err != nil {
			return err
		}
	}
	return r.create(ctx)
}

func (r *registry) selector() provider.Selector {
	return provider.Selector{nodespec.LabelCluster: r.cluster, nodespec.LabelRole: string(nodespec.RoleRegistry)}
}

// create makes the registry, or leaves nothing of it.
func (r *registry) create(ctx context.Context) (err error) {
	labels := cluster.LabelsOfCreate(r.nodes[0])
	labels[registryLabel], labels[nodespec.LabelRole], labels[nodespec.LabelNode] = r.images.Digest(), string(nodespec.RoleRegistry), Name(r.cluster)
	node, err := r.m.Provider.CreateNode(ctx, provider.NodeSpec{
		Name: Name(r.cluster), Image: r.nodes[0].Image, Labels: labels,
		Network: r.facts.NetworkOf(r.cluster), Addrs: r.addrs(), Restart: true, Confined: true, Ephemeral: r.facts.Ephemeral,
		Command: []string{"sh", "-c", fmt.Sprintf("%[1]s await file %[2]s && exec %[1]s registry %[3]s :%[4]d", nodespec.NodeBinary, filledFile, Folder, registryPort)},
	})
	if errors.Is(err, provider.ErrNameTaken) {
		return fmt.Errorf("another process makes it, or its name is in use: %w", err)
	}
	if err == nil {
		err = r.fill(ctx, node)
	}
	if err != nil {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
		defer cancel()
		return errors.Join(err, r.m.Provider.Remove(clean, r.selector()))
	}
	return nil
}

// fill starts a new registry and streams the images into it: a pod takes them only while it runs.
func (r *registry) fill(ctx context.Context, n provider.Node) error {
	if err := r.m.Provider.StartNode(ctx, n.ID); err != nil {
		return err
	}
	stream := images.StreamOf(r.images)
	defer stream.Close()
	if err := r.m.Provider.CopyTo(ctx, n.ID, Folder, stream); err != nil {
		return err
	}
	if err := r.m.PutFiles(ctx, n, nodespec.File{Path: filledFile, Mode: 0o644}); err != nil {
		return err
	}
	return r.answers(ctx, n)
}

// answers waits until a node can ask the registry.
func (r *registry) answers(ctx context.Context, n provider.Node) error {
	i := slices.IndexFunc(r.nodes, cluster.RunsContainers)
	if i < 0 {
		return errors.New("no node of the cluster is running")
	}
	return r.m.WaitForRegistry(ctx, r.nodes[i], r.url(), func(ctx context.Context) error { return r.runs(ctx, n) })
}

// WaitForRegistry waits until a node has an answer of a registry, or runs says why
// there will be none.
func (m *Manager) WaitForRegistry(ctx context.Context, node provider.Node, url string, runs func(context.Context) error) error {
	ask := []string{"curl", "--silent", "--show-error", "--fail", "--max-time", "2", "--noproxy", "*", url + "/v2/"}
	var last error
	err := wait.PollUntilContextTimeout(ctx, registryPoll, registryTime, true, func(ctx context.Context) (bool, error) {
		if last = m.Provider.Exec(ctx, node.ID, provider.Command{Args: ask}); last == nil {
			return true, nil
		}
		return false, runs(ctx)
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if wait.Interrupted(err) {
		return fmt.Errorf("it does not answer within %s: %w", registryTime, last)
	}
	return err
}

// runs fails when the registry's program has ended, with what it said.
func (r *registry) runs(ctx context.Context, n provider.Node) error {
	now, err := r.m.Provider.Nodes(ctx, r.selector())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(now, func(o provider.Node) bool { return o.ID == n.ID })
	if i >= 0 && now[i].State == provider.StateRunning {
		return nil
	}
	var said strings.Builder
	err = errors.New("its program ended; a node image made by another kluster may have none: build it again, and the cluster with it")
	if r.m.Provider.Logs(ctx, n.ID, provider.LogOptions{}, &said) == nil && said.Len() > 0 {
		lines := strings.Split(strings.TrimSpace(said.String()), "\n")
		err = fmt.Errorf("%w (it said: %s)", err, lines[len(lines)-1])
	}
	return err
}

// addrs are fixed, so that they are the same after a restart and no proxy is asked:
// the last ones before those of Services of type LoadBalancer. Where a node has one of
// them the engine picks.
func (r *registry) addrs() []netip.Addr {
	var addrs []netip.Addr
	for _, p := range r.facts.Subnets {
		addr := cluster.BalancerRange(p).Addr().Prev()
		if slices.ContainsFunc(r.nodes, func(n provider.Node) bool { return slices.Contains(n.Addrs, addr) }) || addr == cluster.NodeAddr(p, -1) {
			return nil
		}
		addrs = append(addrs, addr)
	}
	return addrs
}

// url is where nodes reach the registry.
func (r *registry) url() string {
	host := Name(r.cluster)
	if addrs := r.addrs(); len(addrs) > 0 {
		host = addrs[0].String()
	}
	return "http://" + net.JoinHostPort(host, strconv.Itoa(registryPort))
}

// mirror makes the nodes ask the registry.
func (r *registry) mirror(ctx context.Context) error {
	list := []nodespec.Mirror{{Of: registryOf, Endpoints: []string{r.url()}}}
	return r.m.SetMirrors(ctx, r.nodes, nodespec.MirrorsOfCluster, list)
}
