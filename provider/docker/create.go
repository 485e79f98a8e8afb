package docker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/go-connections/nat"

	"github.com/kluster-project/kluster/provider"
)

// CreateNode implements provider.Provider.
func (p *Provider) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	id, err := p.createNode(ctx, spec)
	if err != nil {
		return provider.Node{}, fmt.Errorf("creating node %q: %w", spec.Name, err)
	}
	return p.node(ctx, id)
}

func (p *Provider) createNode(ctx context.Context, spec provider.NodeSpec) (id string, err error) {
	req, err := newRequest(spec)
	if err != nil {
		return "", err
	}
	if err := p.fitNetwork(ctx, spec, req); err != nil {
		return "", err
	}
	direct, err := p.layerBinds(ctx, spec)
	if err != nil {
		return "", err
	}
	req.host.Binds = append(req.host.Binds, direct...)
	if spec.System {
		req.system(spec, p.systemFacts(ctx))
	}
	// The snap's AppArmor profile forbids the first exec of a container without new privileges.
	if spec.Confined && p.isSnap(ctx) {
		req.host.SecurityOpt = nil
	}
	own, err := p.nameVolumes(ctx, spec.Name, req)
	if err == nil {
		id, err = p.create(ctx, spec.Name, req)
	}
	if err != nil {
		p.dropVolumes(ctx, own)
	}
	return id, explain(err)
}

// create creates the container. Docker may reject the request because CapDrop names an unknown
// capability or a host directory is missing. In that case, create retries without that item.
func (p *Provider) create(ctx context.Context, name string, req *request) (id string, err error) {
	ctx, cancel := awaitingAnswer(ctx)
	defer cancel()
	for h := req.host; ; {
		created, err := p.api.ContainerCreate(ctx, req.config, h, req.network, nil, name)
		caps, mounts := knownCaps(h.CapDrop, err), validMounts(h.Mounts, err)
		if len(caps) == len(h.CapDrop) && len(mounts) == len(h.Mounts) {
			return created.ID, err
		}
		h.CapDrop, h.Mounts = caps, mounts
	}
}

// validMounts returns mounts without the bind mounts that err reports as invalid.
func validMounts(mounts []mount.Mount, err error) []mount.Mount {
	if err == nil || !strings.Contains(err.Error(), "invalid mount config") {
		return mounts
	}
	return slices.DeleteFunc(slices.Clone(mounts), func(m mount.Mount) bool {
		return m.Type == mount.TypeBind && strings.Contains(err.Error(), m.Source)
	})
}

// knownCaps returns caps without the capabilities that err reports as unknown.
func knownCaps(caps []string, err error) []string {
	if err == nil || !strings.Contains(err.Error(), "unknown capability") {
		return caps
	}
	return slices.DeleteFunc(slices.Clone(caps), func(name string) bool {
		return strings.Contains(err.Error(), strconv.Quote(name))
	})
}

// request holds the arguments of ContainerCreate.
type request struct {
	config  *container.Config
	host    *container.HostConfig
	network *network.NetworkingConfig
}

// newRequest converts spec to a request for an ordinary container. To run systemd, the node also
// needs the privileges that request.system adds.
func newRequest(spec provider.NodeSpec) (*request, error) {
	exposed, bindings, err := portBindings(spec.Ports)
	if err != nil {
		return nil, err
	}
	binds, err := hostBinds(spec.Mounts)
	if err != nil {
		return nil, err
	}
	req := &request{
		config: &container.Config{
			Hostname: spec.Name, Image: spec.Image, Labels: spec.Labels,
			Env: sortedPairs(spec.Env, "="), ExposedPorts: exposed, Entrypoint: spec.Command,
			StopSignal: spec.StopSignal, User: spec.User,
		},
		host: &container.HostConfig{
			NetworkMode: container.NetworkMode(spec.Network), PortBindings: bindings,
			Binds: binds, Mounts: volumes(spec), Tmpfs: tmpfs(spec.Tmpfs),
			ExtraHosts: sortedPairs(spec.Hosts, ":"), Init: new(false),
			// Swap counts toward the memory limit.
			Resources: container.Resources{NanoCPUs: int64(spec.CPUs * 1e9), Memory: spec.Memory, MemorySwap: spec.Memory},
		},
		network: &network.NetworkingConfig{},
	}
	if spec.Restart {
		req.addLabel(restartLabel, "")
		req.host.RestartPolicy.Name = policyUp
	}
	if len(spec.Mounts) > 0 {
		// Disable SELinux labeling. It would block the container from reading home directories, and
		// kluster must not relabel the user's files.
		req.host.SecurityOpt = []string{"label=disable"}
	}
	if spec.Confined {
		req.host.CapDrop, req.host.SecurityOpt = []string{"ALL"}, []string{"no-new-privileges"}
	}
	if spec.NoNetwork {
		req.host.NetworkMode = network.NetworkNone
	}
	if spec.Network != "" {
		req.network.EndpointsConfig = map[string]*network.EndpointSettings{spec.Network: endpointOf(spec.Addrs, spec.Aliases)}
	}
	return req, nil
}

// addLabel adds a label without modifying the caller's map. An existing label takes precedence.
func (r *request) addLabel(name, value string) {
	labels := map[string]string{name: value}
	maps.Copy(labels, r.config.Labels)
	r.config.Labels = labels
}

// endpointOf returns endpoint settings that request addrs as fixed addresses.
func endpointOf(addrs []netip.Addr, aliases []string) *network.EndpointSettings {
	if len(addrs) == 0 {
		return &network.EndpointSettings{Aliases: aliases}
	}
	ipam := &network.EndpointIPAMConfig{}
	for _, addr := range addrs {
		if addr.Is4() {
			ipam.IPv4Address = addr.String()
		} else {
			ipam.IPv6Address = addr.String()
		}
	}
	return &network.EndpointSettings{IPAMConfig: ipam, Aliases: aliases}
}

// volumes returns the volume mounts for spec. A node's own volumes are anonymous, so Docker removes
// them with the container. They also carry labels, so that kluster can find orphaned volumes.
func volumes(spec provider.NodeSpec) []mount.Mount {
	var mounts []mount.Mount
	for _, path := range spec.Volumes {
		mounts = append(mounts, mount.Mount{
			Type: mount.TypeVolume, Target: path,
			VolumeOptions: &mount.VolumeOptions{NoCopy: true, Labels: maps.Clone(spec.Labels)},
		})
	}
	for _, v := range spec.Shared {
		mounts = append(mounts, mount.Mount{
			Type: mount.TypeVolume, Source: v.Name, Target: v.Path, ReadOnly: v.ReadOnly,
			VolumeOptions: &mount.VolumeOptions{NoCopy: true, Labels: v.Labels},
		})
	}
	return mounts
}

func tmpfs(paths []string) map[string]string {
	options := map[string]string{}
	for _, path := range paths {
		options[path] = ""
	}
	return options
}

// hostBinds formats mounts in Docker's short (-v) syntax, which supports SELinux relabelling and
// creates missing host paths.
func hostBinds(mounts []provider.Mount) ([]string, error) {
	var binds []string
	for _, m := range mounts {
		if strings.Contains(strings.TrimPrefix(m.HostPath, filepath.VolumeName(m.HostPath))+m.Path, ":") { // except that of "C:"
			return nil, fmt.Errorf("cannot mount %q at %q: Docker does not allow colons in mount paths", m.HostPath, m.Path)
		}
		var options []string
		if m.ReadOnly {
			options = append(options, "ro")
		}
		if m.SELinuxRelabel {
			options = append(options, "z")
		}
		if m.Propagation != "" {
			options = append(options, m.Propagation)
		}
		bind := m.HostPath + ":" + m.Path
		if len(options) > 0 {
			bind += ":" + strings.Join(options, ",")
		}
		binds = append(binds, bind)
	}
	return binds, nil
}

// portBindings converts ports to Docker's types. The host address defaults to 127.0.0.1.
func portBindings(ports []provider.Port) (nat.PortSet, nat.PortMap, error) {
	exposed, bindings := nat.PortSet{}, nat.PortMap{}
	for _, p := range ports {
		if p.HostPort == 0 {
			return nil, nil, fmt.Errorf("port %d has no host port", p.NodePort)
		}
		port, err := nat.NewPort(cmp.Or(p.Protocol, "tcp"), strconv.Itoa(p.NodePort))
		if err != nil {
			return nil, nil, fmt.Errorf("port %d: %w", p.NodePort, err)
		}
		addr := cmp.Or(p.HostAddr, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
		exposed[port] = struct{}{}
		bindings[port] = append(bindings[port], nat.PortBinding{HostIP: addr.String(), HostPort: strconv.Itoa(p.HostPort)})
	}
	return exposed, bindings, nil
}

// sortedPairs joins each key and value with sep. The result is sorted by key, so that the same spec
// always yields the same request.
func sortedPairs[V any](m map[string]V, sep string) []string {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(m)) {
		list = append(list, name+sep+fmt.Sprint(m[name]))
	}
	return list
}
