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
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Name returns the container name of a cluster's conformance image registry. Not every cluster has
// one.
func Name(cluster string) string { return cluster + "-registry" }

const (
	// mirroredRegistry is the registry that conformance tests pull from.
	mirroredRegistry = "registry.k8s.io"
	registryPort     = 5000
	// ImagesDir is the directory that holds the served images. It exists in every node image.
	ImagesDir = "/srv"
	// filledFile is created once all images have been copied.
	filledFile = ImagesDir + "/filled"
	// registryTimeout limits the registry's startup, and registryPoll is the interval between
	// readiness checks.
	registryTimeout = 20 * time.Second
	registryPoll    = 100 * time.Millisecond
	// registryLabel holds the digest of the images that a registry serves.
	registryLabel = "io.kluster.registry"
)

// EnsureRegistry starts or reuses a registry for conformance test images, and configures it as a
// mirror on the nodes. Some tests pull their image even if it is preloaded. If the cluster's
// Kubernetes version has no such tests, EnsureRegistry does nothing.
func EnsureRegistry(ctx context.Context, env *cluster.Env, clusterName string) (err error) {
	step := env.Reporter.Step("Starting the test image registry", 0)
	defer func() { step.End(err) }()
	c, err := cluster.Open(ctx, env, clusterName)
	if err != nil {
		return err
	}
	f, err := c.Facts(ctx)
	if err != nil {
		return err
	}
	refs, err := pulledImages(f.Kubernetes)
	if err != nil || len(refs) == 0 {
		return err
	}
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	images, err := nodeimages.BuildArchive(ctx, env, f.Kubernetes, refs, step)
	if err != nil {
		return err
	}
	r := registry{env: env, cluster: clusterName, nodes: c.Machines, facts: f, images: images}
	if err := r.ensure(ctx); err != nil {
		return fmt.Errorf("starting the registry for cluster %q: %w", clusterName, err)
	}
	return r.mirror(ctx)
}

// pulledImages returns the images that conformance tests pull even if a node already has them.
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

// registry is a cluster's conformance image registry, which may not exist yet.
type registry struct {
	env     *cluster.Env
	cluster string
	nodes   []cluster.Node // the cluster's nodes, excluding the registry
	facts   cluster.Facts
	images  nodeimages.Archive
}

// ensure creates the registry unless an existing one serves the same images.
func (r *registry) ensure(ctx context.Context) error {
	had, err := r.env.Select(ctx, r.selector())
	if err != nil {
		return err
	}
	same := func(n cluster.Node) bool { return n.Labels[registryLabel] == r.images.Digest() }
	if i := slices.IndexFunc(had, same); i >= 0 {
		if err := r.env.Provider.StartNode(ctx, had[i].ID); err != nil {
			return err
		}
		return r.awaitReady(ctx, had[i])
	}
	if len(had) > 0 {
		if err := r.env.Provider.Remove(ctx, r.selector()); err != nil {
			return err
		}
	}
	return r.create(ctx)
}

func (r *registry) selector() provider.Selector {
	return provider.Selector{nodespec.LabelCluster: r.cluster, nodespec.LabelRole: string(nodespec.RoleRegistry)}
}

// create creates the registry and removes it again on failure.
func (r *registry) create(ctx context.Context) (err error) {
	labels := cluster.LabelsOfCreate(r.nodes[0])
	labels[registryLabel], labels[nodespec.LabelRole], labels[nodespec.LabelNode] = r.images.Digest(), string(nodespec.RoleRegistry), Name(r.cluster)
	node, err := r.env.CreateNode(ctx, provider.NodeSpec{
		Name: Name(r.cluster), Image: r.nodes[0].Image, Labels: labels,
		Network: r.facts.NetworkOf(r.cluster), Addrs: r.addrs(), Restart: true, Confined: true, Ephemeral: r.facts.Ephemeral,
		Command: []string{"sh", "-c", fmt.Sprintf("%[1]s await file %[2]s && exec %[1]s registry %[3]s :%[4]d", nodespec.NodeBinary, filledFile, ImagesDir, registryPort)},
	})
	if errors.Is(err, provider.ErrNameTaken) {
		return fmt.Errorf("the registry's container name is in use, possibly by another kluster process: %w", err)
	}
	if err == nil {
		err = r.fill(ctx, node)
	}
	if err != nil {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
		defer cancel()
		return errors.Join(err, r.env.Provider.Remove(clean, r.selector()))
	}
	return nil
}

// fill starts the registry's container and then copies the images into it. The order matters when
// nodes run as pods, because files can be copied only into a running pod.
func (r *registry) fill(ctx context.Context, n cluster.Node) error {
	if err := r.env.Provider.StartNode(ctx, n.ID); err != nil {
		return err
	}
	stream := nodeimages.StreamOf(r.images)
	defer stream.Close()
	if err := r.env.Provider.CopyTo(ctx, n.ID, ImagesDir, stream); err != nil {
		return err
	}
	if err := n.PutFiles(ctx, nodespec.File{Path: filledFile, Mode: 0o644}); err != nil {
		return err
	}
	return r.awaitReady(ctx, n)
}

// awaitReady waits until the registry is reachable from a node.
func (r *registry) awaitReady(ctx context.Context, n cluster.Node) error {
	i := slices.IndexFunc(r.nodes, cluster.Node.RunsContainers)
	if i < 0 {
		return errors.New("no node of the cluster is running")
	}
	return WaitForRegistry(ctx, r.nodes[i], r.url(), func(ctx context.Context) error { return r.checkRunning(ctx, n) })
}

// WaitForRegistry waits until the registry at url is reachable from node. It stops early if
// checkRunning returns an error.
func WaitForRegistry(ctx context.Context, node cluster.Node, url string, checkRunning func(context.Context) error) error {
	ask := []string{"curl", "--silent", "--show-error", "--fail", "--max-time", "2", "--noproxy", "*", url + "/v2/"}
	var last error
	err := wait.PollUntilContextTimeout(ctx, registryPoll, registryTimeout, true, func(ctx context.Context) (bool, error) {
		if last = node.Exec(ctx, provider.Command{Args: ask}); last == nil {
			return true, nil
		}
		return false, checkRunning(ctx)
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if wait.Interrupted(err) {
		return fmt.Errorf("the registry did not respond within %s: %w", registryTimeout, last)
	}
	return err
}

// checkRunning fails if the registry has exited. The error includes its last log line.
func (r *registry) checkRunning(ctx context.Context, n cluster.Node) error {
	now, err := r.env.Select(ctx, r.selector())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(now, func(o cluster.Node) bool { return o.ID == n.ID })
	if i >= 0 && now[i].State == provider.StateRunning {
		return nil
	}
	var output strings.Builder
	err = errors.New("the registry process exited; if another kluster version built the node image, rebuild the image and recreate the cluster")
	if r.env.Provider.Logs(ctx, n.ID, provider.LogOptions{}, &output) == nil && output.Len() > 0 {
		lines := strings.Split(strings.TrimSpace(output.String()), "\n")
		err = fmt.Errorf("%w (last output: %s)", err, lines[len(lines)-1])
	}
	return err
}

// addrs picks a static IP for the registry in each subnet, just below the range for LoadBalancer
// Services. A static IP survives restarts, and requests to it bypass the HTTP proxy. If one of the
// IPs is taken, addrs returns nil, which lets the container engine choose.
func (r *registry) addrs() []netip.Addr {
	var addrs []netip.Addr
	for _, p := range r.facts.Subnets {
		addr := addrplan.BalancerRange(p).Addr().Prev()
		if slices.ContainsFunc(r.nodes, func(n cluster.Node) bool { return slices.Contains(n.Addrs, addr) }) || addr == addrplan.NodeAddr(p, -1) {
			return nil
		}
		addrs = append(addrs, addr)
	}
	return addrs
}

// url returns the registry's URL as seen from the nodes.
func (r *registry) url() string {
	host := Name(r.cluster)
	if addrs := r.addrs(); len(addrs) > 0 {
		host = addrs[0].String()
	}
	return "http://" + net.JoinHostPort(host, strconv.Itoa(registryPort))
}

// mirror configures the registry as a mirror on the nodes.
func (r *registry) mirror(ctx context.Context) error {
	list := []nodespec.Mirror{{Of: mirroredRegistry, Endpoints: []string{r.url()}}}
	return SetMirrors(ctx, r.nodes, nodespec.MirrorsOfCluster, list)
}
