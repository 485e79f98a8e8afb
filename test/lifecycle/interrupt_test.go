package lifecycle_test

import (
	"fmt"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// lengthOf labels the specs as Long, except those for the middle and last steps.
func lengthOf(i int, all []string) Labels {
	if i == len(all)/2 || i == len(all)-1 {
		return nil
	}
	return harness.Long
}

// interrupted is the exit code after Ctrl-C.
const interrupted = 130

var _ = Describe("An interrupted create", func() {
	all := create.Steps()
	for i, step := range all {
		It(fmt.Sprintf("leaves nothing behind at step %q", step), lengthOf(i, all), func(ctx SpecContext) {
			name := harness.Name("int")
			k := alone(name)
			DeferCleanup(k.Delete, name)
			r := k.InterruptedAt(step).Run(ctx, "create", "--name", name, "--nodes", "3")
			Expect(r.Code).To(Equal(interrupted), r.String())
			Expect(r.Stderr).To(ContainSubstring("interrupted"))
			expectNoTrace(ctx, k, name)
		})
	}

	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		It(fmt.Sprintf("leaves nothing behind when nodes are running (%s)", s), harness.Long, func(ctx SpecContext) {
			k := harness.New()
			name := named(k, "int")
			p, err := k.Start(ctx, nil, "create", "--name", name, "--nodes", "2")
			Expect(err).NotTo(HaveOccurred())
			awaitMachines(ctx, name, 2)
			Expect(p.Signal(s)).To(Succeed())
			r := p.Wait()
			Expect(r.Code).To(Equal(interrupted), r.String())
			expectNothingLeft(ctx, k, name)
		})
	}

	It("keeps the partial cluster with --retain", harness.Long, func(ctx SpecContext) {
		Expect(all).NotTo(BeEmpty())
		k := harness.New()
		name := named(k, "retain")
		r := k.InterruptedAt(all[len(all)-1]).Run(ctx, "create", "--name", name, "--nodes", "1", "--retain")
		Expect(r.Code).To(Equal(interrupted), r.String())
		Expect(r.Stderr).To(ContainSubstring("kluster delete " + name))
		Expect(engine(ctx).Leftovers(ctx, name)).NotTo(BeEmpty())
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
	})
})

var _ = Describe("A create that is killed", func() {
	// kill starts "kluster create" and sends it SIGKILL once nodes are running.
	kill := func(ctx SpecContext, k *harness.Kluster, name string) {
		GinkgoHelper()
		p, err := k.Start(ctx, nil, "create", "--name", name, "--nodes", "1")
		Expect(err).NotTo(HaveOccurred())
		awaitMachines(ctx, name, 1)
		Expect(p.Signal(syscall.SIGKILL)).To(Succeed())
		Expect(p.Wait().Code).To(Equal(-1))
		Expect(engine(ctx).Leftovers(ctx, name)).NotTo(BeEmpty())
	}

	all := create.Steps()
	for i, step := range all {
		It(fmt.Sprintf("at step %q is fully cleaned up by delete", step), lengthOf(i, all), func(ctx SpecContext) {
			name := harness.Name("kill")
			k := alone(name)
			DeferCleanup(k.Delete, name)
			Expect(k.KilledAt(step).Run(ctx, "create", "--name", name, "--nodes", "3").Code).To(Equal(-1))
			k.Must(ctx, "delete", name)
			expectNoTrace(ctx, k, name)
		})
	}

	It("leaves shared registries running", harness.Long, func(ctx SpecContext) {
		k := harness.New()
		shared := k.LocalRegistry(ctx)
		name := named(k, "kill")
		Expect(k.KilledAt("readiness").Run(ctx, "create", "--name", name, "--nodes", "1", "--registry").Code).To(Equal(-1))
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
		Expect(k.Registries(ctx)).To(ContainElement(And(HaveField("Name", shared.Name), HaveField("State", "running"), HaveField("Clusters", Not(ContainElement(name))))))
	})

	It("is cleaned up by delete", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "kill")
		kill(ctx, k, name)
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
	})

	It("does not block the next create with the same name", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "kill")
		kill(ctx, k, name)
		c := k.Create(ctx, name, "--nodes", "1")
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})
})
