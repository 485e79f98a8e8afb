// Package crashes_test interrupts and kills commands on real clusters, runs them from two hosts,
// and renews expired certificates.
package crashes_test

import (
	"context"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestCrashes(t *testing.T) { harness.RunSuite(t, "kluster: crashes") }

func init() { harness.GatherOnFailure() }

const oldVersion, newVersion = "v1.36.8", "v1.37.3"

// create creates a cluster that is deleted with the spec.
func create(ctx context.Context, k *harness.Kluster, args ...string) *harness.Cluster {
	GinkgoHelper()
	name := harness.Name("crash")
	DeferCleanup(k.Delete, name)
	return k.Create(ctx, name, args...)
}

func refuse(words string) OmegaMatcher {
	return And(HaveField("Code", 4), HaveField("Stderr", ContainSubstring(words)))
}

func must[T any](v T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return v
}
