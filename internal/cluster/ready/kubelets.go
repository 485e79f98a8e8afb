package ready

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kubelet is met if the API server can connect to a node's kubelet, or that has no server. Any answer counts:
// a kubelet may refuse the API server on purpose, as it does until the user approves its serving certificate.
func kubelet(c *cluster.Cluster, n cluster.Node) Condition {
	return onReadyNode(c, KindKubelet, n, func(ctx context.Context, object *corev1.Node) error {
		err := askKubelet(ctx, c, n, "healthz")
		switch {
		case errors.Is(err, context.DeadlineExceeded):
		case !apierrors.IsServiceUnavailable(err), !HasServer(ctx, n), acceptsConnections(ctx, c, object):
			return nil
		}
		return failure.With(fmt.Errorf("the API server cannot reach the kubelet of %s: %w", n.Name, err),
			failure.Hint("check that it is connected to the network %s, and restart it: kluster node restart %s",
				cluster.NetworkOf(c.Machines), n.Name))
	})
}

// logAccess finds a denial that the kubelet has cached. An API server that has just started denies
// everything until it has read the RBAC rules, and the kubelet keeps that answer for 30 seconds, separately
// for logs and for healthz.
func logAccess(c *cluster.Cluster, n cluster.Node) Condition {
	return onReadyNode(c, KindLogs, n, func(ctx context.Context, _ *corev1.Node) error {
		if err := askKubelet(ctx, c, n, "containerLogs"); apierrors.IsForbidden(err) {
			return fmt.Errorf("the kubelet of %s refuses requests for logs: %w", n.Name, err)
		}
		return nil
	})
}

func askKubelet(ctx context.Context, c *cluster.Cluster, n cluster.Node, endpoint string) error {
	nodes := c.Dynamic.Resource(corev1.SchemeGroupVersion.WithResource("nodes"))
	_, err := nodes.Get(ctx, n.Name, metav1.GetOptions{}, "proxy", endpoint)
	return err
}

// acceptsConnections reports whether each running control plane can connect to a kubelet's port.
func acceptsConnections(ctx context.Context, c *cluster.Cluster, node *corev1.Node) bool {
	address, _ := xslices.Find(node.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP })
	connect := fmt.Sprintf(": </dev/tcp/%s/%d", address.Address, node.Status.DaemonEndpoints.KubeletEndpoint.Port)
	err := xslices.Parallel(ctx, xslices.Filter(c.ControlPlanes(), cluster.Node.IsRunning), func(ctx context.Context, from cluster.Node) error {
		return from.Run(ctx, "timeout", "1", "bash", "-c", connect)
	})
	return err == nil
}

// HasServer reports whether a kubelet is configured to serve other hosts. In doubt, it is.
func HasServer(ctx context.Context, n cluster.Node) bool {
	config := struct {
		EnableServer bool   `json:"enableServer"`
		Address      string `json:"address"`
	}{EnableServer: true}
	for _, at := range []string{"/var/lib/kubelet/config.yaml", nodespec.KubeletDropIns} {
		files, _ := n.ReadTree(ctx, at) // a node may have no drop-ins
		for _, f := range files {
			_ = yaml.Unmarshal(f.Data, &config) // the kubelet has accepted it
		}
	}

	flags := newFlagSet()
	flags.BoolVar(&config.EnableServer, "enable-server", config.EnableServer, "")
	flags.StringVar(&config.Address, "address", config.Address, "")
	text, _ := n.ReadFile(ctx, "/var/lib/kubelet/kubeadm-flags.env")
	_ = flags.Parse(strings.Fields(strings.ReplaceAll(string(text), `"`, " ")))

	return config.EnableServer && !net.ParseIP(config.Address).IsLoopback()
}

// newFlagSet returns a set that picks a few flags out of a component's command line.
func newFlagSet() *pflag.FlagSet {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	flags.SetOutput(io.Discard)
	return flags
}
