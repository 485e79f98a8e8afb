package ha_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A control plane that is killed", Serial, harness.Gate, harness.Timed, func() {
	It("does not stop writes, and recovers", func(ctx SpecContext) {
		e, victim := engine(ctx), controlPlane(1)
		w := harness.StartCounter(ctx, c)

		killed := time.Now()
		Expect(e.Kill(ctx, victim)).To(Succeed())
		DeferCleanup(e.Start, victim)
		w.AwaitMore(ctx, 50, recovery)

		started := time.Now()
		Expect(e.Start(ctx, victim)).To(Succeed())
		awaitWhole(ctx, e)
		report("recovery time after start", time.Since(started))
		report("recovery time after kill", time.Since(killed))
		w.AwaitMore(ctx, 20, time.Minute)
		verifyNoOutage(ctx, w)
	})
})

var _ = Describe("Two control planes that are killed", Serial, func() {
	It("block writes, lose no acknowledged write, and recover", func(ctx SpecContext) {
		e := engine(ctx)
		w := harness.StartCounter(ctx, c)
		for _, i := range []int{1, 2} {
			Expect(e.Kill(ctx, controlPlane(i))).To(Succeed())
			DeferCleanup(e.Start, controlPlane(i))
		}
		// One in-flight write may still be acknowledged.
		before := w.Acknowledged()
		Consistently(ctx, w.Acknowledged).
			WithTimeout(15*time.Second).Should(BeNumerically("<=", before+1), "no quorum, no writes")

		for _, i := range []int{1, 2} {
			Expect(e.Start(ctx, controlPlane(i))).To(Succeed())
		}
		awaitWhole(ctx, e)
		w.AwaitMore(ctx, 20, time.Minute)
		w.Verify(ctx, "during the outage")
	})
})

var _ = Describe("A control plane that crashes", Serial, func() {
	It("restarts automatically", harness.Timed, func(ctx SpecContext) {
		e := engine(ctx)
		w := harness.StartCounter(ctx, c)
		before, err := e.Inspect(ctx, controlPlane(1))
		Expect(err).NotTo(HaveOccurred())
		Expect(crash(ctx, e, controlPlane(1))).To(Succeed())
		Eventually(ctx, func(ctx context.Context) (bool, error) {
			now, err := e.Inspect(ctx, controlPlane(1))
			return now.Running && now.Started.After(before.Started), err
		}).WithTimeout(time.Minute).Should(BeTrue(), "Docker should restart the container")
		awaitWhole(ctx, e)
		w.AwaitMore(ctx, 20, time.Minute)
		verifyNoOutage(ctx, w)
	})
})
