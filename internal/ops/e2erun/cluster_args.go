package e2erun

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/e2e/preflight"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// clusterArgs returns the flags that describe a cluster to e2e.test. After an error, it still returns
// those that it knows.
func clusterArgs(ctx context.Context, client kubernetes.Interface) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot read the cluster's taints and DNS domain: %w", err)
	}
	args := []string{
		"--non-blocking-taints=" + strings.Join(preflight.NonBlockingTaints(nodes.Items), ","),
		// Only the first process counts the nodes itself. The others would skip the specs that need two.
		"--num-nodes=" + strconv.Itoa(preflight.CountSchedulable(nodes.Items)),
	}
	ready := slices.IndexFunc(nodes.Items, func(n corev1.Node) bool { return readiness.NodeNotReady(&n) == "" })
	if ready < 0 {
		return args, errors.New("cannot read the cluster's DNS domain: no node is Ready")
	}
	domain, err := dnsDomain(ctx, client, nodes.Items[ready].Name)
	if err != nil {
		return args, fmt.Errorf("cannot read the cluster's DNS domain: %w", err)
	}
	if domain != "" {
		args = append(args, "--dns-domain="+domain)
	}
	return args, nil
}

// dnsDomain asks a kubelet, because that also works on clusters that kubeadm did not create.
func dnsDomain(ctx context.Context, client kubernetes.Interface, node string) (string, error) {
	data, err := client.CoreV1().RESTClient().Get().AbsPath("/api/v1/nodes", node, "proxy/configz").DoRaw(ctx)
	if err != nil {
		return "", err
	}
	var answer struct {
		KubeletConfig struct{ ClusterDomain string }
	}
	err = json.Unmarshal(data, &answer)
	return strings.TrimSuffix(answer.KubeletConfig.ClusterDomain, "."), err
}
