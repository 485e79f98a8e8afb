package kubeadm_test

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// bareNode is a container created like a kluster node, from the same image, but without kluster's
// bootstrap: it has no certificates, and neither kubeadm nor the kubelet has run.
type bareNode struct {
	Name string
	Role nodespec.Role
	Addr netip.Addr
	// Cluster and Network name the node's cluster and its container network.
	Cluster, Network string
	// APIServers are the backends of the node-local API proxy.
	APIServers []string
}

// auditPolicy is the path of kube-apiserver's audit policy.
const auditPolicy = "/etc/kluster/apiserver/audit-policy.yaml"

// boot creates the node as a copy of a kluster node, starts it, and waits until systemd and the
// container runtime are up. The node has its cluster's label, so it is deleted with the cluster.
func (n bareNode) boot(ctx context.Context, e *harness.Engine, p provider.Provider, like string) {
	GinkgoHelper()
	file := n.file(ctx, e, like)
	made, err := p.CreateNode(ctx, n.spec(ctx, e, like, file.APIHost))
	Expect(err).NotTo(HaveOccurred())
	data, err := json.Marshal(file)
	Expect(err).NotTo(HaveOccurred())
	Expect(p.CopyTo(ctx, made.ID, "/etc", oneFile("kluster/node.json", data))).To(Succeed())
	Expect(p.StartNode(ctx, made.ID)).To(Succeed())
	Eventually(ctx, func(ctx context.Context) error {
		r, err := p.CopyFrom(ctx, made.ID, nodespec.BootedFile)
		if err != nil {
			return err
		}
		return r.Close()
	}).WithTimeout(time.Minute).Should(Succeed(), "%s boots", n.Name)
	if n.Role == nodespec.RoleControlPlane {
		// Copy the audit policy, because the cluster's configuration refers to this file.
		policy := sh(ctx, e, like, "cat "+auditPolicy)
		write(ctx, p, n.Name, path.Dir(path.Dir(auditPolicy)), "apiserver/audit-policy.yaml", []byte(policy))
	}
}

// spec returns a container spec copied from an existing kluster node, with a different name and
// address and without that node's files.
func (n bareNode) spec(ctx context.Context, e *harness.Engine, like, apiHost string) provider.NodeSpec {
	GinkgoHelper()
	other, err := e.API.ContainerInspect(ctx, like)
	Expect(err).NotTo(HaveOccurred())
	spec := provider.NodeSpec{
		Name: n.Name, Image: other.Config.Image, Network: n.Network, Addrs: []netip.Addr{n.Addr}, System: true,
		Labels: map[string]string{nodespec.LabelCluster: n.Cluster, nodespec.LabelRole: string(n.Role)},
		Hosts:  map[string]netip.Addr{apiHost: netip.MustParseAddr("127.0.0.1")},
		Tmpfs:  slices.Sorted(maps.Keys(other.HostConfig.Tmpfs)),
		Env:    map[string]string{},
	}
	for _, m := range other.Mounts {
		if m.Type == "volume" {
			spec.Volumes = append(spec.Volumes, m.Destination)
		}
	}
	for _, kv := range other.Config.Env {
		if k, v, _ := strings.Cut(kv, "="); strings.HasSuffix(strings.ToLower(k), "_proxy") {
			spec.Env[k] = v
		}
	}
	return spec
}

// file returns the configuration that the node reads at boot.
func (n bareNode) file(ctx context.Context, e *harness.Engine, like string) nodespec.Node {
	GinkgoHelper()
	var told nodespec.Node
	Expect(json.Unmarshal([]byte(sh(ctx, e, like, "cat "+nodespec.NodeFile)), &told)).To(Succeed())
	told.Cluster, told.Name, told.Role, told.Addrs = n.Cluster, n.Name, n.Role, []netip.Addr{n.Addr}
	told.APIHost, told.APIServers = n.Cluster+"-api", n.APIServers
	return told
}

// sh runs a shell command in a node and returns its stdout; it fails the spec
// when the command does.
func sh(ctx context.Context, e *harness.Engine, node, script string) string {
	GinkgoHelper()
	r, err := e.Exec(ctx, node, "sh", "-c", script)
	Expect(err).NotTo(HaveOccurred())
	Expect(r.Code).To(Equal(0), r.String())
	return r.Stdout
}

// write writes a root-owned file to a directory in a node.
func write(ctx context.Context, p provider.Provider, node, dir, name string, data []byte) {
	GinkgoHelper()
	list, err := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: ""})
	Expect(err).NotTo(HaveOccurred())
	i := slices.IndexFunc(list, func(n provider.Node) bool { return n.Name == node })
	Expect(i).NotTo(Equal(-1), "no node %s", node)
	Expect(p.CopyTo(ctx, list[i].ID, dir, oneFile(name, data))).To(Succeed())
}

// oneFile returns a tar stream that holds one file with mode 0600 and the file's parent directory.
func oneFile(name string, data []byte) *bytes.Reader {
	GinkgoHelper()
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	dir, _, nested := strings.Cut(name, "/")
	var err error
	if nested {
		err = w.WriteHeader(&tar.Header{Name: dir + "/", Mode: 0o755, Typeflag: tar.TypeDir})
	}
	err = errors.Join(err, w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data))}))
	_, werr := w.Write(data)
	Expect(errors.Join(err, werr, w.Close())).To(Succeed())
	return bytes.NewReader(buf.Bytes())
}
