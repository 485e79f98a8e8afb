// Package hardened_test checks that a cluster created with --hardened rejects unsafe requests,
// protects its secrets, and still passes the smoke suite.
package hardened_test

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestHardened(t *testing.T) { harness.RunSuite(t, "kluster: a hardened cluster") }

func init() { harness.GatherOnFailure() }

// createLimit is the timeout for creating a cluster, including compiling its add-on.
var createLimit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// controls is the number of control planes in the cluster.
const controls = 3

// made creates the cluster for an Ordered container. Call it from BeforeAll.
func made(ctx SpecContext) *harness.Cluster {
	GinkgoHelper()
	k := harness.SuiteKluster()
	name := harness.Name("hardened")
	DeferCleanup(k.Delete, name)
	return k.Create(ctx, name, "--nodes", "3", "--hardened", "--addon", "metrics-server")
}
