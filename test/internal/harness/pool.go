package harness

import (
	"context"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// poolDir is the cache directory of the "kluster pool" commands. A pool belongs to its cache
// directory, so a directory of its own keeps the run away from the user's pools.
var poolDir string

// openPool sets poolDir. If the caller shares no pool, it deletes the clusters when the test ends.
func openPool(t *testing.T, bin string) {
	t.Helper()
	poolDir = os.Getenv("KLUSTER_TEST_POOL")
	if poolDir != "" {
		return
	}
	poolDir = t.TempDir()
	t.Cleanup(func() {
		if keepClusters() {
			return
		}
		r := poolCommand(bin).Run(context.WithoutCancel(t.Context()), "pool", "delete", "--all", "--force")
		if r.Code != 0 {
			t.Errorf("deleting the pool: %s", r)
		}
	})
}

func poolCommand(bin string) *Kluster {
	return &Kluster{Bin: bin, Env: []string{"KLUSTER_CACHE=" + poolDir}}
}

var nodeImageBuilt sync.Once

// Lease leases a clean cluster until the spec, Ordered container or suite ends. Three nodes are
// three control planes. The first lease creates the cluster, and later ones reset it.
func Lease(ctx context.Context, nodes int) *Cluster {
	ginkgo.GinkgoHelper()
	k := New()
	// The pool would build a missing image without the user's cache.
	nodeImageBuilt.Do(func() { k.Must(ctx, "build", "node-image") })

	pool := poolCommand(k.Bin)
	r := pool.Must(ctx, "pool", "lease", "--nodes", strconv.Itoa(nodes), "-o", "json")
	ginkgo.AddReportEntry("kluster pool lease", r.Took.Round(100*time.Millisecond).String())
	ginkgo.GinkgoWriter.Print(r.Stderr)
	var lease struct{ Name, Kubeconfig string }
	r.Decode(&lease)

	k.Kubeconfig = lease.Kubeconfig
	c, err := Connect(k, lease.Name)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	ginkgo.DeferCleanup(func(ctx context.Context) {
		if c.discarded && !keepClusters() {
			pool.Must(ctx, "pool", "delete", c.Name, "--force")
			return
		}
		pool.Must(ctx, "pool", "release", c.Name)
	})
	return c
}

// Discard makes the pool delete a leased cluster when the lease ends. Call it before a change that
// a reset does not undo.
func (c *Cluster) Discard() { c.discarded = true }
