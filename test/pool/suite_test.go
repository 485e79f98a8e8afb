// Package pool_test tests "kluster pool".
package pool_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestPool(t *testing.T) { harness.RunSuite(t, "kluster: pool") }

// privateConfig returns a configuration whose unique node label separates its pool from all others.
func privateConfig() string {
	return fmt.Sprintf(`apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- role: control-plane
  labels: {pool: %s}
`, harness.Name("pool"))
}

// privatePool returns the configuration file of a new pool. The lines are added to it.
func privatePool(lines ...string) string {
	return harness.Config(privateConfig() + strings.Join(lines, "\n"))[1]
}

// deleteAfterwards deletes a pool's cluster when the spec or Ordered container ends.
func deleteAfterwards(k *harness.Kluster, name *string) {
	DeferCleanup(func(ctx context.Context) {
		if *name != "" {
			k.Must(ctx, "pool", "delete", *name, "--force")
		}
	})
}

func connect(k *harness.Kluster, name string, config *rest.Config) *harness.Cluster {
	GinkgoHelper()
	client, err := kubernetes.NewForConfig(config)
	Expect(err).NotTo(HaveOccurred())
	return &harness.Cluster{Kluster: k, Name: name, Config: config, Client: client}
}

// entry is the JSON output of "kluster pool lease", and an item of "kluster pool list".
type entry struct {
	Name, State, Kubeconfig string
	PID                     int
	Clean                   bool
}

// commandPool uses a private pool of one cluster through the command line.
type commandPool struct {
	k            *harness.Kluster
	config, name string
	flags        []string
}

func newCommandPool(k *harness.Kluster, lines ...string) *commandPool {
	p := &commandPool{k: k, config: privatePool(lines...)}
	deleteAfterwards(k, &p.name)
	return p
}

func (p *commandPool) lease(ctx context.Context) (*harness.Cluster, harness.Result) {
	GinkgoHelper()
	var e entry
	args := []string{"pool", "lease", "--config", p.config, "--size", "1", "-o", "json"}
	r := p.k.Must(ctx, append(args, p.flags...)...)
	r.Decode(&e)
	p.name = e.Name
	return connect(p.k, e.Name, must(harness.RESTConfig(e.Kubeconfig, ""))), r
}

func (p *commandPool) release(ctx context.Context) {
	GinkgoHelper()
	p.k.Must(ctx, "pool", "release", p.name)
}

// entry returns the zero value if the pool has no cluster.
func (p *commandPool) entry(ctx context.Context) entry {
	GinkgoHelper()
	var all []entry
	p.k.Must(ctx, "pool", "list", "-o", "json").Decode(&all)
	found, _ := xslices.Find(all, func(e entry) bool { return e.Name == p.name })
	return found
}

func (p *commandPool) awaitClean(ctx context.Context) {
	GinkgoHelper()
	Eventually(ctx, p.entry).WithPolling(500 * time.Millisecond).Should(HaveField("Clean", true))
}

// identityOf returns an ID that changes if the cluster is created again.
func identityOf(ctx context.Context, c *harness.Cluster) types.UID {
	GinkgoHelper()
	return must(c.Client.CoreV1().Namespaces().Get(ctx, "kube-system", metav1.GetOptions{})).UID
}

func dirty(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	must(c.Client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: named("dirty")}, create))
}

const ns = metav1.NamespaceDefault

var create = metav1.CreateOptions{}

func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }
