package ready

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"

	"golang.org/x/net/dns/dnsmessage"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/provider"
)

// DNSPods selects the cluster's DNS pods by the label that kubeadm sets.
const DNSPods = "k8s-app=kube-dns"

// exchangeScript sends its input to port 53 of $1, and prints the reply. It also runs on nodes with an older agent.
const exchangeScript = `exec 3<>"/dev/udp/$1/53" && cat >&3 && timeout 1 dd bs=512 count=1 status=none <&3`

// dns is met if the DNS Service answers a node, or the cluster's objects say that it need not.
func dns(c *cluster.Cluster, n cluster.Node) Condition {
	return onReadyNode(c, KindDNS, n, func(ctx context.Context, _ *corev1.Node) error {
		service, err := c.Client.CoreV1().Services(metav1.NamespaceSystem).Get(ctx, "kube-dns", metav1.GetOptions{})
		if err != nil {
			return apicall.Ignore(err, apierrors.IsNotFound)
		}
		isExpected, err := servesNode(ctx, c, n)
		if err != nil {
			return err
		}
		server, _ := netip.ParseAddr(service.Spec.ClusterIP) // a headless Service has none
		if !isExpected || !server.IsValid() {
			return nil
		}

		if err := query(ctx, n, server); err != nil {
			return fmt.Errorf("DNS does not answer on %s: %w", n.Name, err)
		}
		return nil
	})
}

// servesNode reports whether a node's queries should reach a DNS pod. A replacement of kube-proxy may serve
// only pods, and so may a NetworkPolicy.
func servesNode(ctx context.Context, c *cluster.Cluster, n cluster.Node) (bool, error) {
	pods, err := systemPods(ctx, c, "k8s-app in (kube-dns, kube-proxy)")
	if err != nil {
		return false, err
	}
	var hasServer, hasProxy bool
	for _, pod := range xslices.Filter(pods, readiness.PodReady) {
		hasServer = hasServer || pod.Labels["k8s-app"] == "kube-dns"
		hasProxy = hasProxy || pod.Labels["k8s-app"] == "kube-proxy" && pod.Spec.NodeName == n.Name
	}

	policies, err := c.Client.NetworkingV1().NetworkPolicies(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return false, fmt.Errorf("listing NetworkPolicies: %w", err)
	}
	return hasServer && hasProxy && len(policies.Items) == 0, nil
}

// systemPods omits the pods that are being deleted, and those whose status is stale because their machine is down.
func systemPods(ctx context.Context, c *cluster.Cluster, selector string) ([]*corev1.Pod, error) {
	list, err := c.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("listing the pods with %s: %w", selector, err)
	}

	var pods []*corev1.Pod
	for i, pod := range list.Items {
		if pod.DeletionTimestamp == nil && !c.IsDown(pod.Spec.NodeName) {
			pods = append(pods, &list.Items[i])
		}
	}
	return pods, nil
}

// query asks the server for its own name, which works with any cluster domain. It accepts any reply, because
// the user may have changed the zones.
func query(ctx context.Context, node cluster.Node, server netip.Addr) error {
	question := dnsmessage.Question{
		Name: dnsmessage.MustNewName(reverseName(server)), Type: dnsmessage.TypePTR, Class: dnsmessage.ClassINET,
	}
	request, err := (&dnsmessage.Message{Questions: []dnsmessage.Question{question}}).Pack()
	if err != nil {
		return err
	}

	var reply bytes.Buffer
	cmd := provider.Command{Args: []string{server.String()}, Stdin: bytes.NewReader(request), Stdout: &reply}
	if err := node.Script(ctx, exchangeScript, cmd); err != nil {
		return fmt.Errorf("no reply from %s: %w", server, err)
	}
	if _, err := new(dnsmessage.Parser).Start(reply.Bytes()); err != nil {
		return fmt.Errorf("reading the reply from %s: %w", server, err)
	}
	return nil
}

// reverseName returns the name of an address's PTR record.
func reverseName(addr netip.Addr) string {
	name := "in-addr.arpa."
	if addr.Is6() {
		name = "ip6.arpa."
	}
	for _, b := range addr.AsSlice() {
		if addr.Is6() {
			name = fmt.Sprintf("%x.%x.%s", b&0xf, b>>4, name)
		} else {
			name = fmt.Sprintf("%d.%s", b, name)
		}
	}
	return name
}
