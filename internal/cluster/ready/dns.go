package ready

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/net/dns/dnsmessage"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/provider"
)

// DNSPods selects the cluster's DNS pods by the label that kubeadm sets.
const DNSPods = "k8s-app=kube-dns"

// exchangeScript sends its input to port 53 of $1, and prints the reply. It also runs on nodes with an older agent.
const exchangeScript = `exec 3<>"/dev/udp/$1/53" && cat >&3 && timeout 1 dd bs=512 count=1 status=none <&3`

// checkDNS asks the DNS Service from each node.
func (c checker) checkDNS(ctx context.Context) error {
	pods, err := c.dnsPods(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(pods, readiness.PodReady) {
		return nil
	}
	service, err := c.Client.CoreV1().Services(metav1.NamespaceSystem).Get(ctx, "kube-dns", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("reading the DNS Service: %w", err)
	}
	server, err := netip.ParseAddr(service.Spec.ClusterIP)
	if err != nil {
		return fmt.Errorf("reading the DNS Service: %w", err)
	}
	isRestricted, err := c.hasDNSPolicies(ctx)
	if err != nil {
		return err
	}
	if isRestricted {
		return nil
	}

	nodes, err := c.proxiedNodes(ctx)
	if err != nil {
		return err
	}
	return errors.Join(xslices.ParallelMap(nodes, func(node cluster.Node) error {
		if err := c.query(ctx, node, server); err != nil {
			return fmt.Errorf("DNS does not answer on %s: %w", node.Name, err)
		}
		return nil
	})...)
}

// dnsPods returns the DNS pods that are not being deleted.
func (c checker) dnsPods(ctx context.Context) ([]*corev1.Pod, error) {
	return c.systemPods(ctx, DNSPods)
}

func (c checker) systemPods(ctx context.Context, selector string) ([]*corev1.Pod, error) {
	list, err := c.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("listing the pods with %s: %w", selector, err)
	}

	var pods []*corev1.Pod
	for i, pod := range list.Items {
		if pod.DeletionTimestamp == nil {
			pods = append(pods, &list.Items[i])
		}
	}
	return pods, nil
}

// hasDNSPolicies reports whether NetworkPolicies may keep a node's queries from the DNS pods.
func (c checker) hasDNSPolicies(ctx context.Context) (bool, error) {
	policies, err := c.Client.NetworkingV1().NetworkPolicies(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
	if err != nil {
		return false, fmt.Errorf("listing NetworkPolicies: %w", err)
	}
	return len(policies.Items) > 0, nil
}

// proxiedNodes returns the Ready nodes that run kube-proxy. Its replacements may serve only pods.
func (c checker) proxiedNodes(ctx context.Context) ([]cluster.Node, error) {
	nodes, err := c.readyNodes(ctx)
	if err != nil {
		return nil, err
	}
	proxies, err := c.systemPods(ctx, "k8s-app=kube-proxy")
	if err != nil {
		return nil, err
	}

	var machines []cluster.Node
	for _, node := range nodes {
		serves := func(pod *corev1.Pod) bool { return pod.Spec.NodeName == node.Name && readiness.PodReady(pod) }
		if slices.ContainsFunc(proxies, serves) {
			machine, _ := c.machine(node.Name)
			machines = append(machines, machine)
		}
	}
	return machines, nil
}

// query asks the server for its own name, which works with any cluster domain. It accepts any reply, because
// the user may have changed the zones.
func (c checker) query(ctx context.Context, node cluster.Node, server netip.Addr) error {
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
