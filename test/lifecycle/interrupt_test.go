package lifecycle_test

import (
	"fmt"
	"syscall"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// interrupted is the exit code after Ctrl-C.
const interrupted = 130

var _ = Describe("An interrupted create", func() {
	all := create.Steps()
	for _, step := range harness.Sample("interrupts", 2, all) {
		It(fmt.Sprintf("leaves nothing behind at step %q", step), func(ctx SpecContext) {
			name := harness.Name("int")
			k := alone(name)
			DeferCleanup(k.Delete, name)
			r := k.InterruptedAt(step).Run(ctx, "create", "--name", name, "--nodes", "3")
			Expect(r.Code).To(Equal(interrupted), r.String())
			Expect(r.Stderr).To(ContainSubstring("interrupted"))
			expectNoTrace(ctx, k, name)
		})
	}

	It("leaves nothing behind after SIGTERM, when nodes are running", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "int")
		p, err := k.Start(ctx, nil, "create", "--name", name, "--nodes", "2")
		Expect(err).NotTo(HaveOccurred())
		awaitMachines(ctx, name, 2)
		Expect(p.Signal(syscall.SIGTERM)).To(Succeed())
		r := p.Wait()
		Expect(r.Code).To(Equal(interrupted), r.String())
		expectNothingLeft(ctx, k, name)
	})

	It("keeps the partial cluster with --retain", func(ctx SpecContext) {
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

	for _, step := range harness.Sample("kills", 2, create.Steps()) {
		It(fmt.Sprintf("at step %q is fully cleaned up by delete", step), func(ctx SpecContext) {
			name := harness.Name("kill")
			k := alone(name)
			DeferCleanup(k.Delete, name)
			Expect(k.KilledAt(step).Run(ctx, "create", "--name", name, "--nodes", "3").Code).To(Equal(-1))
			k.Must(ctx, "delete", name)
			expectNoTrace(ctx, k, name)
		})
	}

	It("leaves shared registries running", func(ctx SpecContext) {
		k := harness.New()
		shared := k.LocalRegistry(ctx)
		name := named(k, "kill")
		Expect(k.KilledAt("readiness").Run(ctx, "create", "--name", name, "--nodes", "1", "--registry").Code).To(Equal(-1))
		k.Must(ctx, "delete", name)
		expectNothingLeft(ctx, k, name)
		Expect(k.Registries(ctx)).To(ContainElement(And(HaveField("Name", shared.Name), HaveField("State", "running"), HaveField("Clusters", Not(ContainElement(name))))))
	})

	It("does not block the next create with the same name", func(ctx SpecContext) {
		k := harness.New()
		name := named(k, "kill")
		kill(ctx, k, name)
		c := k.Create(ctx, name, "--nodes", "1")
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})
})
