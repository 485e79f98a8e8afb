package provision

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// CreateNodes creates all nodes in parallel, since nodes boot independently of each other.
func (b *Batch) CreateNodes(ctx context.Context, node func(context.Context, clusterconfig.Node) (cluster.Node, error)) error {
	made, err := xslices.Collect(ctx, b.Cfg.Nodes, node)
	if err != nil {
		return err
	}
	for _, n := range made {
		b.Nodes[n.Name] = n
	}
	return nil
}

// FillAndStart copies files into a newly created node and starts it.
func (b *Batch) FillAndStart(ctx context.Context, n cluster.Node, files []nodespec.File) error {
	if err := n.PutFiles(ctx, files...); err != nil {
		return err
	}
	return b.Provider.StartNode(ctx, n.ID)
}

// LabelsFor returns the container labels for a node or load balancer.
func (b *Batch) LabelsFor(name string, role nodespec.Role, facts cluster.Facts) map[string]string {
	spec, _ := facts.Label() // never fails
	labels := map[string]string{nodespec.LabelRole: string(role), nodespec.LabelNode: name, nodespec.LabelSpec: spec}
	maps.Copy(labels, b.Labels)
	return labels
}

// ReadImage returns the manifest of a node image and records its layers in b.Layers.
func (b *Imaged) ReadImage(ctx context.Context, ref string) (m nodespec.Manifest, err error) {
	img, err := b.Provider.Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) {
		return m, cluster.ErrNoImage
	}
	if err != nil {
		return m, err
	}
	if m, err = nodeimages.ManifestOf(img); err != nil {
		return m, err
	}
	if err := b.checkArch(ctx, m); err != nil {
		return m, err
	}
	b.Layers[ref], err = nodeimages.LayersOf(img)
	return m, err
}

// checkArch refuses an image that the host could only emulate. Seccomp and iptables do not work that way.
func (b *Imaged) checkArch(ctx context.Context, m nodespec.Manifest) error {
	host, err := b.Provider.Host(ctx)
	if err != nil {
		return err
	}
	if m.Arch == "" || host.Arch == "" || m.Arch == host.Arch {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("it is for %s, but the nodes' host is %s", m.Arch, host.Arch),
		"build the image for that host: kluster build node-image --arch %s", host.Arch)
}

// NodeSpec returns the provider spec for a node.
func (b *Rendered) NodeSpec(ctx context.Context, n clusterconfig.Node, env map[string]string) (_ provider.NodeSpec, err error) {
	own := b.Facts
	own.Runtime = n.Runtime
	labels := b.LabelsFor(n.Name, n.Role, own)
	maps.Copy(labels, b.Cfg.Naming.Labels(b.Cfg.Name, n.Role))
	loopback := netip.AddrFrom4([4]byte{127, 0, 0, 1})
	if b.Cfg.Networking.PodSubnets[0].Addr().Is6() {
		loopback = netip.IPv6Loopback()
	}
	spec := provider.NodeSpec{
		Name: n.Name, Image: b.Image[n.Name], Labels: labels,
		Network: b.Facts.NetworkOf(b.Cfg.Name), Addrs: b.Addrs[n.Name],
		Hosts:  map[string]netip.Addr{cluster.APIHost(b.Cfg.Name): loopback},
		System: true, Privileged: own.Privileged, Volumes: ownVolumes(n, b.Runs[n.Name].Installed), Tmpfs: []string{"/run", "/tmp"},
		LayerMounts: b.layerMounts(b.Image[n.Name]), Devices: b.Devices[n.Name].Paths, Mounts: slices.Clone(b.Devices[n.Name].Mounts),
		Restart: true, CPUs: n.CPUs, Memory: n.Memory, Env: env, Ephemeral: own.Ephemeral,
	}
	for _, u := range own.Unpacked {
		if u.Image == spec.Image {
			spec.Shared = append(spec.Shared, provider.SharedVolume{Volume: u.Volume, Path: path.Join(nodespec.SnapshotStoreDir, u.Runtime), ReadOnly: true})
		}
	}
	for _, m := range n.Mounts {
		spec.Mounts = append(spec.Mounts, provider.Mount{
			HostPath: m.HostPath, Path: m.ContainerPath, ReadOnly: m.ReadOnly,
			SELinuxRelabel: m.SELinuxRelabel, Propagation: propagations[m.Propagation],
		})
	}
	spec.Ports, err = hostcheck.HostPorts(ctx, b.Provider, n.Ports)
	return spec, err
}

// layerMounts returns the image directories that a node may mount read-only. Directories with
// binaries stay writable so that "docker cp" can replace a binary, except in nodes that run as
// pods.
func (b *Imaged) layerMounts(image string) map[string]string {
	mounts := maps.Clone(b.Layers[image])
	if b.HostCluster() == nil {
		maps.DeleteFunc(mounts, func(dir, _ string) bool { return !cluster.Within(dir, nodespec.StoreDir) })
	}
	return mounts
}

// propagations maps Kubernetes mount propagation modes to Linux mount options.
var propagations = map[string]string{
	"": "", "None": "private", "HostToContainer": "rslave", "Bidirectional": "rshared",
}

// ownVolumes returns the node directories that get a volume. It omits those with a user mount.
func ownVolumes(n clusterconfig.Node, runtimes []string) []string {
	mounted := func(at string) bool {
		return slices.ContainsFunc(n.Mounts, func(m clusterconfig.Mount) bool { return m.ContainerPath == at })
	}
	return slices.DeleteFunc(slices.Concat(nodespec.Volumes, cri.Volumes(runtimes...)), mounted)
}

// OwnFiles returns the files that are specific to one node: its configuration, its kubelet
// certificates and its kubeadm files.
func (b *Rendered) OwnFiles(n clusterconfig.Node, conf nodespec.Node) ([]nodespec.File, error) {
	kubelet, err := b.CA.KubeletFiles(n.Name)
	if err != nil {
		return nil, err
	}
	var serving []nodespec.File
	if !conf.SelfSignedKubelet {
		if serving, err = b.CA.KubeletServingFiles(n.Name, b.Addrs[n.Name]); err != nil {
			return nil, err
		}
	}
	conf.Mounts = xslices.Map(n.Mounts, func(m clusterconfig.Mount) string { return m.ContainerPath })
	files := slices.Concat([]nodespec.File{{Path: nodespec.NodeFile, Mode: 0o644, Data: encode.Indented(conf)}}, kubelet, serving, serviceEnv(n.Env), b.Devices[n.Name].Files, b.Kubeadm[n.Name].Files)
	files = append(files, b.Cfg.Naming.Files(b.Cfg.KubernetesVersion, b.Addrs[n.Name])...)
	commands := b.bootstrapCommands(n)
	if len(commands) == 0 {
		return files, nil
	}
	if b.Cfg.Naming == naming.Kind {
		commands = append(commands, b.useKindEndpoint(conf))
	}
	return append(files, nodespec.File{Path: nodespec.BootstrapFile, Mode: 0o644, Data: encode.JSON(commands)}), nil
}

func (b *Rendered) bootstrapCommands(n clusterconfig.Node) [][]string {
	env := map[string]string{}
	maps.Copy(env, b.Proxies)
	maps.Copy(env, n.Env)

	var commands [][]string
	for _, command := range b.Kubeadm[n.Name].Commands {
		commands = append(commands, kubeadm.WithoutProxyLogins(command, env))
	}
	return commands
}

// serviceEnv returns a systemd drop-in that sets env for all services, because systemd does not
// pass its own environment to them.
func serviceEnv(env map[string]string) []nodespec.File {
	if len(env) == 0 {
		return nil
	}
	text := "[Manager]\n"
	for _, name := range slices.Sorted(maps.Keys(env)) {
		text += "DefaultEnvironment=" + encode.Systemd(name+"="+env[name]) + "\n"
	}
	return []nodespec.File{{Path: "/etc/systemd/system.conf.d/kluster-env.conf", Mode: 0o600, Data: []byte(text)}}
}

// KubeadmRuntime returns the kubeadm settings for a node's container runtime.
func (b *Batch) KubeadmRuntime(n clusterconfig.Node) (kubeadm.Runtime, error) {
	runtime, err := n.Choice()
	if err != nil {
		return kubeadm.Runtime{}, fmt.Errorf("node %s: %w", n.Name, err)
	}
	dropIn, err := runtime.KubeletDropIn(cmp.Or(n.KubernetesVersion, b.Cfg.KubernetesVersion))
	if err != nil {
		return kubeadm.Runtime{}, fmt.Errorf("node %s: %w", n.Name, err)
	}
	return kubeadm.Runtime{Socket: runtime.Socket, DropIn: dropIn, KubeletArgs: runtime.KubeletArgs}, nil
}
