package faults_test

import (
	"context"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A fault with a guard process", Serial, func() {
	// Map each fault kind to the container state that the engine reports during the fault.
	for kind, while := range map[string]string{"pause": "paused", "kill": "exited"} {
		It(kind+": the command waits until it is undone", func(ctx SpecContext) {
			p, err := c.Start(ctx, nil, "fault", kind, "worker-1", "--cluster", c.Name, "--for", "3s")
			Expect(err).NotTo(HaveOccurred())
			Eventually(ctx, engineState).WithArguments(worker(1)).WithTimeout(late).WithPolling(100 * time.Millisecond).Should(Equal(while))
			r := p.Wait()
			Expect(r.Code).To(Equal(0), r.String())
			Expect(r.Took).To(BeNumerically(">=", 3*time.Second))
			report("the whole command", r.Took)
			Expect(engineState(ctx, worker(1))).To(Equal("running"))
			nothingLeft(ctx)
			c.AwaitNodes(ctx, engine(ctx), 3*time.Minute)
		})
	}

	It("is undone on expiry after kluster has exited", func(ctx SpecContext) {
		a := begin(ctx, "pause", "worker-1", "--for", "4s")
		Expect(engineState(ctx, worker(1))).To(Equal("paused"))
		// Only the background guard process can undo the fault, because no kluster command runs
		// here.
		Eventually(ctx, engineState).WithArguments(worker(1)).WithTimeout(late).WithPolling(50 * time.Millisecond).Should(Equal("running"))
		report("delay between expiry and undo", time.Since(a.Until))
		nothingLeft(ctx)
	})

	It("is undone on expiry when kluster is killed at any moment", func(ctx SpecContext) {
		for _, after := range []time.Duration{50, 150, 300, 400, 500, 600, 700, 800, 1000, 1500} {
			p, err := c.Start(ctx, nil, "fault", "pause", "worker-1", "worker-2", "--cluster", c.Name, "--for", "3s")
			Expect(err).NotTo(HaveOccurred())
			time.Sleep(after * time.Millisecond) // each iteration kills kluster at a different moment
			Expect(p.Signal(syscall.SIGKILL)).To(Succeed())
			p.Wait()
			Eventually(ctx, func(ctx context.Context) (paused []string, err error) {
				for _, name := range []string{worker(1), worker(2)} {
					if s, err := engineState(ctx, name); err != nil || s == "paused" {
						return append(paused, name), err
					}
				}
				return paused, nil
			}).WithTimeout(late).WithPolling(100 * time.Millisecond).Should(BeEmpty())
			Eventually(guards).WithTimeout(late).Should(BeEmpty())
			Expect(records(ctx, c.Name)).To(BeEmpty(), "killed after %v", after*time.Millisecond)
		}
	})

	It("is undone by the next command when its guard is killed", func(ctx SpecContext) {
		begin(ctx, "pause", "worker-1", "--for", "10m")
		killGuards()
		Expect(engineState(ctx, worker(1))).To(Equal("paused"), "the fault should remain without its guard process")
		Expect(state(ctx, worker(1))).To(Equal("running"), "any kluster command should undo the fault")
		nothingLeft(ctx)
	})

	It("is undone immediately by Ctrl-C and by fault clear", func(ctx SpecContext) {
		p, err := c.Start(ctx, nil, "fault", "pause", "lb", "--cluster", c.Name, "--for", "10m")
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, engineState).WithArguments(loadBalancer()).WithTimeout(late).Should(Equal("paused"))
		Expect(p.Signal(syscall.SIGINT)).To(Succeed())
		r := p.Wait()
		Expect(r.Code).To(Equal(130), r.String())
		Expect(engineState(ctx, loadBalancer())).To(Equal("running"))

		a := begin(ctx, "pause", "lb", "--for", "10m")
		again := c.Run(ctx, "fault", "pause", "lb", "--cluster", c.Name)
		Expect(again.Code).To(Equal(4), again.String())
		Expect(again.Stderr).To(ContainSubstring("nothing was changed"))
		Expect(c.Must(ctx, "fault", "clear", a.ID, "--cluster", c.Name).Lines()).To(Equal([]string{a.ID}))
		Expect(engineState(ctx, loadBalancer())).To(Equal("running"))
		nothingLeft(ctx)
	})

	It("leaves no guard process or fault record when its cluster is deleted", func(ctx SpecContext) {
		k := &harness.Kluster{Bin: c.Bin, Kubeconfig: c.Kubeconfig}
		other := k.Create(ctx, harness.Name("faults"), "--nodes", "1")
		DeferCleanup(other.Delete)
		for _, args := range [][]string{{"kill", "control-plane-1"}, {"pause", "lb"}} {
			other.Must(ctx, "fault", args[0], args[1], "--cluster", other.Name, "--for", "10m", "--detach")
		}
		Expect(guards()).To(HaveLen(2))
		Expect(records(ctx, other.Name)).To(HaveLen(2))
		other.Must(ctx, "delete", other.Name)
		Eventually(guards).WithTimeout(10 * time.Second).Should(BeEmpty())
		Expect(engine(ctx).Leftovers(ctx, other.Name)).To(BeEmpty())
	}, NodeTimeout(harness.CreateTimeout))
})

var _ = Describe("The check for expired faults", harness.Bench, Serial, func() {
	It("is benchmarked", func(ctx SpecContext) {
		began := time.Now()
		for range 20 {
			Expect(records(ctx, c.Name+"-none")).To(BeEmpty())
		}
		AddReportEntry("time of one check for expired faults", (time.Since(began) / 20).String())
		began = time.Now()
		for range 10 {
			c.Must(ctx, "version")
		}
		version := time.Since(began) / 10
		began = time.Now()
		for range 10 {
			c.Must(ctx, "registry", "list")
		}
		report("kluster version", version)
		report("kluster registry list", time.Since(began)/10)
	})
})
