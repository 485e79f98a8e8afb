package harness

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Engine inspects and disrupts containers directly, bypassing kluster.
type Engine struct {
	API *client.Client
}

// NewEngine connects to the engine configured by the DOCKER_* variables and pings it.
func NewEngine(ctx context.Context) (*Engine, error) {
	api, err := client.NewClientWithOpts(client.FromEnv, client.WithAPIVersionNegotiation())
	if err != nil {
		return nil, err
	}
	if _, err := api.Ping(ctx); err != nil {
		return nil, fmt.Errorf("connecting to the container engine: %w", err)
	}
	return &Engine{API: api}, nil
}

// SpecEngine is like NewEngine, but closes the client when the spec or Ordered container ends.
func SpecEngine(ctx ginkgo.SpecContext) *Engine {
	ginkgo.GinkgoHelper()
	e, err := NewEngine(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	ginkgo.DeferCleanup(e.API.Close)
	return e
}

// Container is a cluster's container as reported by the engine.
type Container struct {
	ID, Name string
	Role     nodespec.Role
	Running  bool
	Labels   map[string]string
	// Address is the container's static IP on the cluster network.
	Address string
	// Ports maps container ports to host addresses, such as "16443/tcp" to "127.0.0.1:40123".
	Ports map[string]string
	// Volumes are the names of the container's volumes.
	Volumes []string
	Started time.Time
}

func ofCluster(name string) filters.Args {
	return filters.NewArgs(filters.Arg("label", nodespec.LabelCluster+"="+name))
}

// Containers returns a cluster's containers, sorted by name.
func (e *Engine) Containers(ctx context.Context, cluster string) ([]Container, error) {
	list, err := e.API.ContainerList(ctx, container.ListOptions{All: true, Filters: ofCluster(cluster)})
	if err != nil {
		return nil, err
	}
	var out []Container
	for _, s := range list {
		c, err := e.Inspect(ctx, s.ID)
		if errdefs.IsNotFound(err) {
			continue // removed since it was listed
		}
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	slices.SortFunc(out, func(a, b Container) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

// Inspect describes one container by name or ID.
func (e *Engine) Inspect(ctx context.Context, id string) (Container, error) {
	i, err := e.API.ContainerInspect(ctx, id)
	if err != nil {
		return Container{}, err
	}
	c := Container{
		ID: i.ID, Name: strings.TrimPrefix(i.Name, "/"), Running: i.State.Running,
		Labels: i.Config.Labels, Role: nodespec.Role(i.Config.Labels[nodespec.LabelRole]),
		Ports: map[string]string{},
	}
	for _, n := range i.NetworkSettings.Networks {
		c.Address = n.IPAddress
	}
	for port, bindings := range i.HostConfig.PortBindings {
		for _, b := range bindings {
			c.Ports[string(port)] = b.HostIP + ":" + b.HostPort
		}
	}
	for _, m := range i.Mounts {
		if m.Type == "volume" {
			c.Volumes = append(c.Volumes, m.Name)
		}
	}
	c.Started, _ = time.Parse(time.RFC3339Nano, i.State.StartedAt)
	return c, nil
}

// Leftovers lists a cluster's remaining resources as "container x", "network y" or "volume z". It
// finds them by label. It also finds containers and networks by name, in case they have no label.
func (e *Engine) Leftovers(ctx context.Context, cluster string) ([]string, error) {
	var left []string
	list, err := e.API.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return nil, err
	}
	for _, c := range list {
		name := strings.TrimPrefix(c.Names[0], "/")
		if c.Labels[nodespec.LabelCluster] == cluster || strings.HasPrefix(name, cluster+"-") {
			left = append(left, "container "+name)
		}
	}
	nets, err := e.API.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return nil, err
	}
	for _, n := range nets {
		if n.Labels[nodespec.LabelCluster] == cluster || n.Name == cluster {
			left = append(left, "network "+n.Name)
		}
	}
	vols, err := e.Volumes(ctx, cluster)
	for _, v := range vols {
		left = append(left, "volume "+v)
	}
	return left, err
}

// Volumes lists the names of the volumes that carry the cluster's label.
func (e *Engine) Volumes(ctx context.Context, cluster string) ([]string, error) {
	vols, err := e.API.VolumeList(ctx, volume.ListOptions{Filters: ofCluster(cluster)})
	if err != nil {
		return nil, err
	}
	return xslices.Map(vols.Volumes, func(v *volume.Volume) string { return v.Name }), nil
}

// Networks lists the names of the networks that carry the cluster's label.
func (e *Engine) Networks(ctx context.Context, cluster string) ([]string, error) {
	nets, err := e.API.NetworkList(ctx, network.ListOptions{Filters: ofCluster(cluster)})
	return xslices.Map(nets, func(n network.Summary) string { return n.Name }), err
}

// Kill sends SIGKILL to a container's init process.
func (e *Engine) Kill(ctx context.Context, name string) error {
	return e.API.ContainerKill(ctx, name, "KILL")
}

// Start starts a container.
func (e *Engine) Start(ctx context.Context, name string) error {
	return e.API.ContainerStart(ctx, name, container.StartOptions{})
}

// Stop stops a container, killing it after ten seconds.
func (e *Engine) Stop(ctx context.Context, name string) error {
	return e.API.ContainerStop(ctx, name, container.StopOptions{Timeout: new(10)})
}

// Restart restarts a container, killing it after ten seconds.
func (e *Engine) Restart(ctx context.Context, name string) error {
	return e.API.ContainerRestart(ctx, name, container.StopOptions{Timeout: new(10)})
}

// Remove kills and removes a container, but not its volumes.
func (e *Engine) Remove(ctx context.Context, name string) error {
	return e.API.ContainerRemove(ctx, name, container.RemoveOptions{Force: true})
}
