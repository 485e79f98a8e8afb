package kubeadm_test

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// clusterUnderTest is a cluster that is inspected from inside its nodes, in the same way whether
// kluster or kubeadm created it.
type clusterUnderTest struct {
	name  string
	nodes []bareNode // control planes first
}

// underTest returns the suite's shared cluster.
func underTest(ctx context.Context, e *harness.Engine) clusterUnderTest { return clusterOf(ctx, e, c) }

func clusterOf(ctx context.Context, e *harness.Engine, c *harness.Cluster) clusterUnderTest {
	GinkgoHelper()
	list, err := e.Containers(ctx, c.Name)
	Expect(err).NotTo(HaveOccurred())
	u := clusterUnderTest{name: c.Name}
	for _, found := range list { // by name, which sorts control planes first
		if found.Role != nodespec.RoleLoadBalancer {
			u.nodes = append(u.nodes, bareNode{
				Name: found.Name, Role: found.Role, Addr: netip.MustParseAddr(found.Address), Cluster: c.Name, Network: c.Name,
			})
		}
	}
	return u
}

// snapshot holds the normalized content of the files and objects that kubeadm creates. Keys look
// like "control-plane-1 /etc/kubernetes/admin.conf" or "configmap kube-system/coredns".
type snapshot map[string]string

// files lists the paths that kubeadm writes in a node.
var files = []string{
	"/etc/kubernetes", "/var/lib/kubelet/config.yaml", "/var/lib/kubelet/instance-config.yaml",
	"/var/lib/kubelet/kubeadm-flags.env", "/var/lib/kubelet/pki",
}

// kinds lists the API resources to compare: Nodes and the resources that kubeadm creates.
var kinds = []string{
	"configmaps", "roles", "rolebindings", "clusterroles", "clusterrolebindings",
	"daemonsets", "deployments", "services", "serviceaccounts", "nodes",
}

// take returns a snapshot of the cluster.
func (u clusterUnderTest) take(ctx context.Context, e *harness.Engine) snapshot {
	GinkgoHelper()
	s := snapshot{}
	norm := u.normaliser()
	for _, n := range u.nodes {
		for _, file := range files {
			Expect(s.addFiles(ctx, e, norm, n, u.short(n), file)).To(Succeed())
		}
	}
	first := u.nodes[0].Name
	// Wait until the controller manager has removed temporary taints, which would show as
	// differences.
	Eventually(ctx, func() string {
		return sh(ctx, e, first, "kubectl --kubeconfig=/etc/kubernetes/admin.conf get nodes -o jsonpath='{.items[*].spec.taints[*].key}'")
	}).WithTimeout(2 * time.Minute).ShouldNot(ContainSubstring("node.kubernetes.io/not-ready"))
	for _, kind := range kinds {
		out := sh(ctx, e, first, "kubectl --kubeconfig=/etc/kubernetes/admin.conf get --all-namespaces --output=json "+kind)
		Expect(s.addObjects(norm, []byte(out))).To(Succeed())
	}
	s["etcd members"] = norm.text(u.etcdMembers(ctx, e))
	return s
}

// short returns a node's name without the cluster name prefix.
func (u clusterUnderTest) short(n bareNode) string { return strings.TrimPrefix(n.Name, u.name+"-") }

// addFiles recursively adds the files under a path in a node. A missing path adds nothing.
func (s snapshot) addFiles(ctx context.Context, e *harness.Engine, norm normaliser, n bareNode, short, root string) error {
	stream, _, err := e.API.CopyFromContainer(ctx, n.Name, root)
	if errdefs.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer stream.Close()
	for r := tar.NewReader(stream); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		data, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		name := path.Join(path.Dir(root), h.Name)
		content := fmt.Sprintf("mode %04o, owner %d:%d, type %c, link %q\n", h.Mode&0o7777, h.Uid, h.Gid, h.Typeflag, h.Linkname)
		s[norm.text(short+" "+name)] = norm.text(content) + norm.file(name, data)
	}
}

// addObjects adds the objects in a list printed by kubectl.
func (s snapshot) addObjects(norm normaliser, list []byte) error {
	var objects struct{ Items []map[string]any }
	if err := json.Unmarshal(list, &objects); err != nil {
		return err
	}
	for _, o := range objects.Items {
		meta, _ := o["metadata"].(map[string]any)
		key := fmt.Sprintf("%s %v", strings.ToLower(fmt.Sprint(o["kind"])), meta["name"])
		if ns, ok := meta["namespace"]; ok {
			key = fmt.Sprintf("%s %v/%v", strings.ToLower(fmt.Sprint(o["kind"])), ns, meta["name"])
		}
		for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "managedFields", "generation"} {
			delete(meta, field)
		}
		delete(o, "status")
		if spec, ok := o["spec"].(map[string]any); ok {
			// Pod CIDRs depend on the order in which the nodes registered, not on kubeadm.
			delete(spec, "podCIDR")
			delete(spec, "podCIDRs")
		}
		s[norm.text(key)] = norm.document(o)
	}
	return nil
}

// etcdMembers returns the etcd members by name, as YAML.
func (u clusterUnderTest) etcdMembers(ctx context.Context, e *harness.Engine) string {
	GinkgoHelper()
	first := u.nodes[0].Name
	out := sh(ctx, e, first, "kubectl --kubeconfig=/etc/kubernetes/admin.conf -n kube-system exec etcd-"+first+
		" -- etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd/ca.crt"+
		" --cert=/etc/kubernetes/pki/etcd/server.crt --key=/etc/kubernetes/pki/etcd/server.key member list -w json")
	var list struct{ Members []harness.Member }
	Expect(json.Unmarshal([]byte(out), &list)).To(Succeed())
	slices.SortFunc(list.Members, func(a, b harness.Member) int { return strings.Compare(a.Name, b.Name) })
	for i := range list.Members {
		list.Members[i].ID = 0 // the ID is a hash of the peer addresses and the time
	}
	b, err := yaml.Marshal(list.Members)
	Expect(err).NotTo(HaveOccurred())
	return string(b)
}
