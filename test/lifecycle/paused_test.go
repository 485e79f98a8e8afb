package lifecycle_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("deletes a paused cluster", func(ctx SpecContext) {
	k, name := harness.New(), harness.Name("paused")
	DeferCleanup(k.Delete, name)
	k.Create(ctx, name)
	Expect(k.Must(ctx, "pause", name).Stderr).NotTo(ContainSubstring("warning"))
	k.Must(ctx, "delete", name)
	Expect(harness.SpecEngine(ctx).Leftovers(ctx, name)).To(BeEmpty())
}, NodeTimeout(harness.CreateTimeout))
