// Package configs_test creates clusters from kluster and kind configuration files, one at a time,
// and checks that each cluster matches its file.
package configs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestConfigs(t *testing.T) { harness.RunSuite(t, "kluster: clusters from files") }

func init() { harness.GatherOnFailure() }

var engine = harness.SpecEngine

// limit is the timeout for a spec, including cluster creation, checks and cleanup.
var limit = NodeTimeout(harness.CreateTimeout + 5*time.Minute)

// header is the start of a kluster configuration file.
const header = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"

// made is a cluster that was created from a configuration file.
type made struct {
	*harness.Cluster
	// Notes holds the notes that "kluster create" reported about the cluster.
	Notes []string
	// Talk is the stderr output of "kluster create".
	Talk string
}

// node returns the full name of a node, given a short name such as "worker-1".
func (c *made) node(short string) string { return c.Name + "-" + short }

// create creates a cluster from a file, and deletes the cluster when the spec ends. The command
// runs in dir, so relative host paths in a kind file are resolved against dir.
func create(ctx SpecContext, k *harness.Kluster, dir, file string) *made {
	GinkgoHelper()
	name := harness.Name("config")
	DeferCleanup(k.Delete, name)
	GinkgoT().Chdir(dir)
	r := k.Must(ctx, "create", "--name", name, "-o", "json", "--config", file)
	AddReportEntry("kluster create --config "+filepath.Base(file), r.Took.Round(100*time.Millisecond).String())
	c, err := harness.Connect(k, name)
	Expect(err).NotTo(HaveOccurred())
	r.Decode(&c.Summary)
	m := &made{Cluster: c, Talk: r.Stderr}
	r.Decode(&struct{ Notes *[]string }{&m.Notes})
	return m
}

// createText is like create, for a kluster configuration with this text.
func createText(ctx SpecContext, text string) *made {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	Expect(os.WriteFile(filepath.Join(dir, "cluster.yaml"), []byte(header+text), 0o600)).To(Succeed())
	return create(ctx, harness.New(), dir, "cluster.yaml")
}

// row describes the cluster that a configuration file should produce.
type row struct {
	// nodes lists the short names of all nodes, such as "worker-1".
	nodes []string
	// needs lists the file's requirements on the host.
	needs []need
	// unready is true if the nodes stay NotReady because they have no pod network.
	unready bool
	// unproxied is true if kube-proxy is disabled. "kluster create" then does not wait for the
	// nodes to become Ready.
	unproxied bool
	checks    []check
}

// check is a named assertion about one setting in a configuration file.
type check struct {
	about string
	run   func(ctx SpecContext, c *made)
}

// expect creates a cluster from a file and runs the row's checks.
func (r row) expect(ctx SpecContext, dir, file string) {
	GinkgoHelper()
	k := harness.New()
	r.skipUnfit(ctx, k)
	r.check(ctx, create(ctx, k, dir, file))
}

// skipUnfit skips the spec if the host does not meet the row's requirements.
func (r row) skipUnfit(ctx SpecContext, k *harness.Kluster) {
	GinkgoHelper()
	for _, need := range r.needs {
		if why := need(ctx, k); why != "" {
			fmt.Fprintf(os.Stderr, "\nskipped: %s: %s\n", CurrentSpecReport().LeafNodeText, why)
			Skip(why)
		}
	}
}

// check verifies a newly created cluster against the row.
func (r row) check(ctx SpecContext, c *made) {
	GinkgoHelper()
	By(fmt.Sprintf("nodes %v", r.nodes))
	var names []string
	for _, n := range c.Nodes(ctx) {
		names = append(names, strings.TrimPrefix(n.Name, c.Name+"-"))
	}
	Expect(names).To(ConsistOf(r.nodes))
	switch {
	case r.unready:
		waitsForNetwork(ctx, c)
	case r.unproxied:
		Eventually(ctx, c.NotReady).WithTimeout(settle).Should(BeEmpty())
	default:
		Expect(c.NotReady(ctx)).To(BeEmpty())
	}
	for _, check := range r.checks {
		By(check.about)
		check.run(ctx, c)
	}
}
