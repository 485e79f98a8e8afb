package clusterconfig

import (
	"cmp"
	"errors"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// File returns a kluster configuration file that describes the cluster, whether it came from flags,
// a kind file or a kluster file.
func (c *Cluster) File() (v1alpha1.Cluster, error) {
	file := c.Asked
	file.APIVersion, file.Kind = v1alpha1.APIVersion, v1alpha1.Kind
	file.Name, file.KubernetesVersion, file.Addons = c.Name, c.KubernetesVersion, c.Addons
	file.Networking.APIServerPort = c.Networking.APIServerPort
	file.Networking.LoadBalancerPorts = filePorts(c.Networking.LoadBalancerPorts)
	file.Patches, file.Prepare = c.Patches.file(), c.Prepare
	file.Nodes = nil
	jsonPatches := c.Patches.hasJSON()
	for _, n := range c.Nodes {
		jsonPatches = jsonPatches || n.Patches.hasJSON()
		file.Nodes = appendNode(file.Nodes, c.fileNode(n))
	}
	if jsonPatches {
		return file, errors.New("the kind file has JSON 6902 patches, which kluster's format does not support: rewrite them as merge patches")
	}
	return file, nil
}

// appendNode appends n to nodes. If n equals the last entry, it increments that entry's count
// instead.
func appendNode(nodes []v1alpha1.Node, n v1alpha1.Node) []v1alpha1.Node {
	if len(nodes) > 0 {
		last := &nodes[len(nodes)-1]
		n.Count = last.Count
		if reflect.DeepEqual(*last, n) {
			last.Count = new(*cmp.Or(last.Count, new(1)) + 1)
			return nodes
		}
	}
	n.Count = nil
	return append(nodes, n)
}

func (c *Cluster) fileNode(n Node) v1alpha1.Node {
	out := v1alpha1.Node{
		Role: string(n.Role), KubernetesVersion: n.KubernetesVersion, Image: n.Image, Labels: n.Labels, Taints: c.fileTaints(n), Env: n.Env,
		Devices: n.Devices, ExtraPortMappings: filePorts(n.Ports), Patches: n.Patches.file(),
	}
	if n.RuntimeText() != c.RuntimeText() {
		out.Runtime = n.RuntimeText()
	}
	if n.OCIText() != c.OCIText() || n.IsOCIChosen != c.IsOCIChosen {
		out.OCIRuntime = n.OCIText()
	}
	if n.CPUs != 0 {
		out.CPUs = v1alpha1.Number(strconv.FormatFloat(n.CPUs, 'f', -1, 64))
	}
	if n.Memory != 0 {
		out.Memory = strconv.FormatInt(n.Memory, 10)
	}
	for _, m := range n.Mounts {
		out.ExtraMounts = append(out.ExtraMounts, v1alpha1.Mount(m))
	}
	return out
}

// fileTaints returns a node's taints, or nil if they are the defaults.
func (c *Cluster) fileTaints(n Node) []v1alpha1.Taint {
	var fallback []Taint
	if n.Role == nodespec.RoleControlPlane && slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Role == nodespec.RoleWorker }) {
		fallback = []Taint{controlPlaneTaint}
	}
	if slices.Equal(n.Taints, fallback) {
		return nil
	}
	taints := []v1alpha1.Taint{}
	for _, t := range n.Taints {
		taints = append(taints, v1alpha1.Taint(t))
	}
	return taints
}

func filePorts(ports []PortMapping) []v1alpha1.PortMapping {
	var out []v1alpha1.PortMapping
	for _, m := range ports {
		out = append(out, v1alpha1.PortMapping(m))
	}
	return out
}

func (p Patches) hasJSON() bool { return len(p.KubeadmJSON6902)+len(p.ContainerdJSON6902) > 0 }

func (p Patches) file() v1alpha1.Patches {
	out := v1alpha1.Patches{Containerd: p.Containerd, CRIO: p.CRIO}
	if len(p.Docker) > 0 {
		out.Docker = v1alpha1.Document(p.Docker[0])
	}
	for _, text := range p.Kubeadm {
		out.Kubeadm = append(out.Kubeadm, v1alpha1.Document(text))
	}
	return out
}

// RelativeTo returns a copy of a prepare section whose paths inside dir are relative to dir, so that
// a configuration file in dir works in any checkout.
func RelativeTo(dir string, prepare v1alpha1.Prepare) v1alpha1.Prepare {
	relative := func(path string) string {
		rel, err := filepath.Rel(dir, path)
		if !filepath.IsAbs(path) || err != nil || !filepath.IsLocal(rel) {
			return path
		}
		return "./" + filepath.ToSlash(rel)
	}
	chart := func(c v1alpha1.Chart) v1alpha1.Chart {
		c.Chart = relative(c.Chart)
		c.ValuesFiles = xslices.Map(c.ValuesFiles, relative)
		return c
	}
	prepare.Images = xslices.Map(prepare.Images, relative)
	prepare.Manifests = xslices.Map(prepare.Manifests, relative)
	prepare.Charts = xslices.Map(prepare.Charts, chart)
	prepare.Steps = xslices.Map(prepare.Steps, func(step v1alpha1.PrepareStep) v1alpha1.PrepareStep {
		step.Manifest = relative(step.Manifest)
		if step.Chart != nil {
			step.Chart = new(chart(*step.Chart))
		}
		return step
	})
	return prepare
}
