package create

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// apiNames returns the extra SANs for the API server certificate.
func apiNames(b *provision.Placed, access provider.Access) []string {
	names := []string{cmp.Or(b.Nodes[b.Balancer()].Service, b.Balancer())}
	if a := b.Cfg.Networking.APIServerAddress; !a.IsUnspecified() {
		names = append(names, a.String())
	}
	if access.Host != "" {
		names = append(names, access.Host)
	}
	if addr := b.Facts.VirtualAddr(); addr.IsValid() {
		names = append(names, addr.String())
	}
	return names
}

// nodeFiles returns all files to copy into a node before its first start.
func (p *blueprint) nodeFiles(n clusterconfig.Node) ([]nodespec.File, error) {
	own, err := p.batch.OwnFiles(n, p.nodeConf(n))
	if err != nil {
		return nil, err
	}
	if n.KubernetesVersion != "" {
		own = provision.WithoutKubelet(own)
	}
	caFiles := p.batch.CA.WorkerFiles()
	if n.Role == nodespec.RoleControlPlane {
		own = append(p.withSavedFiles(own), nodespec.File{Path: nodespec.RecordFile, Mode: 0o600, Data: encode.Indented(p.batch.Cfg.Record())})
		if caFiles, err = p.batch.CA.ControlPlaneFiles(); err != nil {
			return nil, fmt.Errorf("encoding the CA files for node %s: %w", n.Name, err)
		}
	}
	mirrors, err := mirrorFiles(p.site)
	if err != nil {
		return nil, err
	}
	return withoutMounted(p.site.access, n, slices.Concat(own, registry.Files(p.batch.Cfg.Registries.Local), mirrors, p.site.secrets, trustedCAFiles(p.batch.Cfg), caFiles))
}

// trustedCAFiles returns the extra CA certificates that the user wants nodes to trust.
func trustedCAFiles(cfg *clusterconfig.Cluster) []nodespec.File {
	var files []nodespec.File
	for i, a := range cfg.CertificateAuthorities {
		file := path.Join(nodespec.AuthoritiesDir, fmt.Sprintf("kluster-%d.crt", i+1))
		files = append(files, nodespec.File{Path: file, Mode: 0o644, Data: a.PEM})
	}
	return files
}

func renderKubeadm(b *provision.Placed, site *site, from *snapshotfmt.Snapshot) (_ map[string]kubeadm.Node, err error) {
	runtimes := map[string]kubeadm.Runtime{}
	providerIDs := map[string]string{}
	for _, n := range b.Cfg.Nodes {
		providerIDs[n.Name] = b.ProviderID(site.host, n.Name)
		if runtimes[n.Name], err = b.KubeadmRuntime(n); err != nil {
			return nil, err
		}
	}
	var key []byte
	if b.Cfg.Hardened {
		key = make([]byte, kubeadm.EncryptionKeySize)
		_, _ = rand.Read(key) // never fails
	}
	seen := site.host
	if b.HostCluster() != nil {
		seen = provider.Host{} // pods may run on different hosts, so each node inspects its own at boot
	}
	nodes, err := kubeadm.Render(kubeadm.Input{
		Cluster: b.Cfg, Addrs: b.Addrs, APIHost: cluster.APIHost(b.Cfg.Name),
		SANs: apiNames(b, site.access), ProviderIDs: providerIDs,
		Runtimes: runtimes, CgroupVersion: site.host.CgroupVersion, Rootless: site.host.Rootless,
		RestrictOOM: site.host.Rootless || slices.Contains(site.host.MissingCaps, "CAP_SYS_RESOURCE"),
		HostCPUs:    seen.CPUs, HostMemory: seen.Memory,
		CA: site.ca.CACertificate(), EtcdToken: b.Cfg.Name + "-" + rand.Text(), EncryptionKey: key, Restored: from != nil, AwaitsVolumes: restoresData(b.Batch, from),
	})
	if err != nil {
		return nil, &cluster.InputError{Err: err}
	}
	return nodes, nil
}
