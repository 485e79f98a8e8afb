package create

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"path"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/registry"
	"github.com/kluster-project/kluster/provider"
)

func (c *creation) renderNodes(context.Context) (err error) {
	runtimes := map[string]kubeadm.Runtime{}
	providerIDs := map[string]string{}
	for _, n := range c.Cfg.Nodes {
		providerIDs[n.Name] = c.ProviderID(c.host, n.Name)
		if runtimes[n.Name], err = c.KubeadmRuntime(n); err != nil {
			return err
		}
	}
	var key []byte
	if c.Cfg.Hardened {
		key = make([]byte, kubeadm.EncryptionKeySize)
		_, _ = rand.Read(key) // never fails
	}
	seen := c.host
	if c.HostCluster() != nil {
		seen = provider.Host{} // pods may run on different hosts, so each node inspects its own at boot
	}
	c.Kubeadm, err = kubeadm.Render(kubeadm.Input{
		Cluster: c.Cfg, Addrs: c.Addrs, APIHost: cluster.APIHost(c.Cfg.Name),
		SANs: c.apiNames(), ProviderIDs: providerIDs,
		Runtimes: runtimes, CgroupVersion: c.host.CgroupVersion, Rootless: c.host.Rootless,
		RestrictOOM: c.host.Rootless || slices.Contains(c.host.MissingCaps, "CAP_SYS_RESOURCE"),
		HostCPUs:    seen.CPUs, HostMemory: seen.Memory,
		CA: c.CA.CACertificate(), EtcdToken: c.Cfg.Name + "-" + rand.Text(), EncryptionKey: key, Restored: c.restores(), AwaitsVolumes: c.restoresVolumes(),
	})
	if err != nil {
		return &cluster.InputError{Err: err}
	}
	return nil
}

// apiNames returns the extra SANs for the API server certificate.
func (c *creation) apiNames() []string {
	names := []string{cmp.Or(c.Nodes[c.Balancer()].Service, c.Balancer())}
	if a := c.Cfg.Networking.APIServerAddress; !a.IsUnspecified() {
		names = append(names, a.String())
	}
	if c.access.Host != "" {
		names = append(names, c.access.Host)
	}
	if addr := c.Facts.VirtualAddr(); addr.IsValid() {
		names = append(names, addr.String())
	}
	return names
}

// nodeFiles returns all files to copy into a node before its first start.
func (c *creation) nodeFiles(n clusterconfig.Node) ([]nodespec.File, error) {
	own, err := c.OwnFiles(n, c.nodeConf(n))
	if err != nil {
		return nil, err
	}
	if n.KubernetesVersion != "" {
		own = provision.WithoutKubelet(own)
	}
	caFiles := c.CA.WorkerFiles()
	if n.Role == nodespec.RoleControlPlane {
		own = append(c.withSavedFiles(own), nodespec.File{Path: nodespec.RecordFile, Mode: 0o600, Data: encode.Indented(c.Cfg.Record())})
		if caFiles, err = c.CA.ControlPlaneFiles(); err != nil {
			return nil, fmt.Errorf("encoding the CA files for node %s: %w", n.Name, err)
		}
	}
	mirrors, err := c.mirrorFiles()
	if err != nil {
		return nil, err
	}
	return c.withoutMounted(n, slices.Concat(own, registry.Files(c.Cfg.Registries.Local), mirrors, c.secrets, c.trustedCAFiles(), caFiles))
}

// trustedCAFiles returns the extra CA certificates that the user wants nodes to trust.
func (c *creation) trustedCAFiles() []nodespec.File {
	var files []nodespec.File
	for i, a := range c.Cfg.CertificateAuthorities {
		file := path.Join(nodespec.AuthoritiesDir, fmt.Sprintf("kluster-%d.crt", i+1))
		files = append(files, nodespec.File{Path: file, Mode: 0o644, Data: a.PEM})
	}
	return files
}
