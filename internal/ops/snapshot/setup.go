package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/hostport"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// readSetup reads the configuration and keys needed to recreate the nodes.
func (s *saver) readSetup(ctx context.Context) error {
	first := s.running[0]
	record, err := first.Record(ctx)
	if errors.Is(err, provider.ErrNotFound) {
		return cluster.PreconditionError(fmt.Errorf("cluster %q was created by an older kluster version that did not record its configuration", s.opt.Cluster), "recreate the cluster with this version of kluster")
	}
	if err != nil {
		return err
	}
	s.setup.Config = record
	if err := s.readKeys(ctx, first.Node); err != nil {
		return err
	}
	if err := s.readPorts(ctx); err != nil {
		return err
	}
	manifest, err := nodeimages.ManifestOf(provider.Image{Labels: first.Labels})
	s.content.Kubernetes, s.content.Arch, s.content.Subnets = s.facts.Kubernetes, manifest.Arch, s.facts.Subnets
	s.content.Conformance = nodeimages.HasConformance(manifest)
	return errors.Join(err, s.recordNodes(ctx))
}

func (s *saver) readKeys(ctx context.Context, from cluster.Node) error {
	files, err := provision.ReadKeys(ctx, from)
	s.setup.Keys = map[string][]byte{}
	for name, f := range files {
		s.setup.Keys[name] = f.Data
	}
	if err == nil && s.facts.Hardened {
		s.setup.Encryption, err = from.ReadFile(ctx, kubeadm.EncryptionFile)
	}
	return err
}

func (s *saver) readPorts(ctx context.Context) error {
	added, err := hostport.Added(ctx, s.Env, s.opt.Cluster)
	for _, p := range added {
		s.setup.Ports = append(s.setup.Ports, snapshotfmt.Port{HostPort: p.HostPort, Port: p.Port, Service: p.Service})
	}
	return err
}

// recordNodes updates the snapshot's cluster configuration to match the current nodes. Since the
// cluster was created, nodes may have been added, removed, upgraded or switched to another runtime.
func (s *saver) recordNodes(ctx context.Context) error {
	was, is := s.setup.Config, &s.setup.Config
	upgraded := was.Cluster.KubernetesVersion != s.facts.Kubernetes
	is.Nodes, is.Cluster.KubernetesVersion = nil, s.facts.Kubernetes
	for i, now := range cluster.DescribeLive(ctx, apiservers.MachinesIn(s.members)) {
		conf := s.members[i].NodeConf
		n := was.Another(conf.Role)
		if at := slices.IndexFunc(was.Nodes, func(n clusterconfig.RecordedNode) bool { return n.Name == now.Name }); at >= 0 {
			n = was.Nodes[at]
		}
		installed, err := imageparts.Manifest(ctx, s.members[i].Node)
		if err != nil {
			return err
		}
		n.Name, n.Spec.KubernetesVersion = now.Name, ""
		n.Spec.Runtime = cri.Text(conf.Runtime, installed.ChosenVersions)
		n.Spec.OCIRuntime = cri.Text(conf.OCIRuntime, installed.ChosenVersions)
		if upgraded {
			n.Spec.Image, is.Cluster.Image = "", ""
		}
		if machine := s.members[i].Node; machine.Image == is.Cluster.Image && nodeimages.HasOwnImage(machine) {
			s.setup.IsImageOwn = true
		}
		if conf.Role == nodespec.RoleWorker && n.Spec.Image == "" && now.KubernetesVersion != s.facts.Kubernetes {
			n.Spec.KubernetesVersion = now.KubernetesVersion
		}
		is.Nodes = append(is.Nodes, n)
		saved := snapshotfmt.Node{Name: now.Name, Role: conf.Role, Addrs: conf.Addrs, Replaced: now.Replaced, Data: snapshotfmt.DataSaved}
		if s.members[i].State != provider.StateRunning {
			saved.Data = snapshotfmt.DataMissing
		}
		s.content.Nodes = append(s.content.Nodes, saved)
	}
	s.omitDefaultOCI(is.Nodes)
	is.Nodes[0].Patches = was.Nodes[0].Patches // the first node's patches apply to the whole cluster
	is.Cluster.Runtime, is.Cluster.OCIRuntime = is.Nodes[0].Spec.Runtime, is.Nodes[0].Spec.OCIRuntime
	return nil
}

// omitDefaultOCI keeps a copy from treating runc as the user's choice, which would override a mounted file.
func (s *saver) omitDefaultOCI(nodes []clusterconfig.RecordedNode) {
	for i, n := range nodes {
		if n.Spec.OCIRuntime != cri.Runc || s.members[i].NodeConf.IsOCIChosen {
			return
		}
	}
	for i := range nodes {
		nodes[i].Spec.OCIRuntime = ""
	}
}

// dropRemovedMetadata deletes labels and taints from the snapshot's cluster configuration if the
// user has removed them from the Node objects.
func dropRemovedMetadata(record *clusterconfig.Record, nodes map[string]*corev1.Node) {
	for i, n := range record.Nodes {
		if now := nodes[n.Name]; now != nil {
			maps.DeleteFunc(n.Spec.Labels, func(key, value string) bool { return !provider.Selector{key: value}.Matches(now.Labels) })
			record.Nodes[i].Spec.Taints = slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(was v1alpha1.Taint) bool {
				return !slices.ContainsFunc(now.Spec.Taints, func(t corev1.Taint) bool { return t.Key == was.Key })
			})
		}
	}
}
