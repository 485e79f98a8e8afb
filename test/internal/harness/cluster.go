package harness

import (
	"context"
	"net"
	"os"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/e2e/plan"
)

// CreateTimeout is the timeout for creating a cluster, excluding any image build.
const CreateTimeout = 10 * time.Minute

// requestTimeout limits an API request, so that a request to a dead API server fails before the
// spec times out.
const requestTimeout = 15 * time.Second

// Cluster is a cluster under test. Specs access it the way a user would.
type Cluster struct {
	*Kluster
	Name   string
	Config *rest.Config
	Client kubernetes.Interface
	// Summary is the output of kluster create. It is empty for a leased cluster.
	Summary Summary

	discarded bool
}

// Summary is the output of `kluster create -o json`.
type Summary struct {
	Name, KubernetesVersion, Server, Context, Kubeconfig string
	Nodes                                                []Machine
	Seconds                                              float64
	Notes                                                []string
}

// Machine is a node or the load balancer in kluster's JSON output.
type Machine struct {
	Cluster, Name, Role, State, Image string
	Addresses                         []string
}

// Connect returns a client for a cluster, using its context in the kubeconfig file.
func Connect(k *Kluster, name string) (*Cluster, error) {
	return connect(k, name, "kluster-"+name, nil)
}

// Given returns the cluster that "kluster e2e run" provides. It returns nil if the specs were
// started directly.
func Given() *Cluster {
	ginkgo.GinkgoHelper()
	name := os.Getenv(plan.ClusterEnv)
	if name == "" {
		return nil
	}
	bin, err := Binary()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	c, err := connect(&Kluster{Bin: bin, Kubeconfig: os.Getenv("KUBECONFIG")}, name, "", nil)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return c
}

// connect implements Connect. An empty kubeContext selects the current context. The dialer may be
// nil.
func connect(k *Kluster, name, kubeContext string, dial func(ctx context.Context, network, address string) (net.Conn, error)) (*Cluster, error) {
	cfg, err := RESTConfig(k.Kubeconfig, kubeContext)
	if err != nil {
		return nil, err
	}
	cfg.Dial = dial
	bounded := rest.CopyConfig(cfg)
	bounded.Timeout = requestTimeout
	cs, err := kubernetes.NewForConfig(bounded)
	if err != nil {
		return nil, err
	}
	return &Cluster{Kluster: k, Name: remember(name), Config: cfg, Client: cs}, nil
}

// RESTConfig loads a context from a kubeconfig file, with client-side rate limiting disabled.
func RESTConfig(file, kubeContext string) (*rest.Config, error) {
	cfg, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		&clientcmd.ClientConfigLoadingRules{ExplicitPath: file},
		&clientcmd.ConfigOverrides{CurrentContext: kubeContext},
	).ClientConfig()
	if err != nil {
		return nil, err
	}
	cfg.QPS = -1
	return cfg, nil
}

// Create runs `kluster create --name NAME -o json ARGS` and fails the spec on error. The caller
// must delete the cluster.
func (k *Kluster) Create(ctx context.Context, name string, args ...string) *Cluster {
	ginkgo.GinkgoHelper()
	r := k.Must(ctx, append([]string{"create", "--name", name, "-o", "json"}, args...)...)
	ginkgo.AddReportEntry("kluster create "+strings.Join(args, " "), r.Took.Round(100*time.Millisecond).String())
	var created Summary
	r.Decode(&created)
	c, err := connect(k, name, created.Context, nil)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	c.Summary = created
	return c
}

// Delete removes the cluster unless KLUSTER_KEEP=1.
func (c *Cluster) Delete(ctx context.Context) {
	ginkgo.GinkgoHelper()
	c.Kluster.Delete(ctx, c.Name)
}

// Delete removes a cluster by name, even a partially created one, unless KLUSTER_KEEP=1.
func (k *Kluster) Delete(ctx context.Context, name string) {
	ginkgo.GinkgoHelper()
	if keepClusters() {
		ginkgo.GinkgoWriter.Printf("keeping cluster %s (KUBECONFIG=%s)\n", name, k.Kubeconfig)
		return
	}
	k.Must(ctx, "delete", name)
}

func keepClusters() bool { return os.Getenv("KLUSTER_KEEP") == "1" }

// SuiteKluster is like New, but the kubeconfig lasts as long as the suite. It is for suites that
// create their own cluster.
func SuiteKluster() *Kluster {
	ginkgo.GinkgoHelper()
	bin, err := Binary()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	dir, err := os.MkdirTemp("", "kluster-it-")
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	if !keepClusters() {
		ginkgo.DeferCleanup(os.RemoveAll, dir)
	}
	return &Kluster{Bin: bin, Kubeconfig: dir + "/kubeconfig"}
}

// Nodes returns the cluster's Node objects.
func (c *Cluster) Nodes(ctx context.Context) []corev1.Node {
	ginkgo.GinkgoHelper()
	list, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return list.Items
}

// Exec runs a command in a node through `kluster exec`.
func (c *Cluster) Exec(ctx context.Context, node string, cmd ...string) Result {
	return c.Run(ctx, append([]string{"exec", "--cluster", c.Name, node, "--"}, cmd...)...)
}

// MustExec is like Exec, but fails the spec on error and returns stdout.
func (c *Cluster) MustExec(ctx context.Context, node string, cmd ...string) string {
	ginkgo.GinkgoHelper()
	r := c.Exec(ctx, node, cmd...)
	gomega.Expect(r.Code).To(gomega.Equal(0), "%s", r)
	return r.Stdout
}

// InternalIP returns a node's internal IP in its primary IP family.
func InternalIP(n corev1.Node) string {
	for _, a := range n.Status.Addresses {
		if a.Type == corev1.NodeInternalIP {
			return a.Address
		}
	}
	return ""
}
