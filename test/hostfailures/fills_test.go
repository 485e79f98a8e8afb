package hostfailures_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// moments lists the stages of "kluster create" at which the test fills the engine's disk. Each
// stage is detected from the cluster's containers.
var moments = []struct {
	when string
	is   func([]harness.Container) bool
}{
	{"after the first container is created", func(list []harness.Container) bool { return len(list) > 0 }},
	{"after the second node is created", func(list []harness.Container) bool { return len(list) > 2 }},
	{"when all containers are running", func(list []harness.Container) bool {
		running := 0
		for _, c := range list {
			if c.Running {
				running++
			}
		}
		return running > 3
	}},
}

var _ = Describe("A disk that fills in the middle of a create", harness.Timed, Ordered, Serial, func() {
	var (
		room *harness.Room
		k    *harness.Kluster
	)
	BeforeAll(func(ctx SpecContext) {
		room = harness.NewSmallRoom(ctx, 8<<30)
		k = kluster(room)
		k.Must(ctx, "build", "node-image")
	}, NodeTimeout(loadTimeout))

	for _, m := range moments {
		It("fails the create and leaves nothing behind: "+m.when, func(ctx SpecContext) {
			p, err := k.Start(ctx, nil, "create", "--name", "races", "--nodes", "3")
			Expect(err).NotTo(HaveOccurred())
			Eventually(ctx, func(ctx context.Context) (bool, error) {
				list, err := room.Engine().Containers(ctx, "races")
				return m.is(list), err
			}).WithTimeout(recovery).WithPolling(10 * time.Millisecond).Should(BeTrue())
			fillData(room, 0)
			DeferCleanup(emptyData, room)
			filled := time.Now()
			r := p.Wait()
			GinkgoWriter.Println(r)
			Expect(r).To(full(`hint: free up disk space in \S+`), r.String())
			harness.WithinLimit("time until create fails on a full disk", time.Since(filled), time.Minute)
			Expect(room.Engine().Leftovers(ctx, "races")).To(BeEmpty(), r.String())
			Expect(k.Kubeconfig).NotTo(BeAnExistingFile())
		}, NodeTimeout(loadTimeout))
	}

	It("does not block a create after space is freed", func(ctx SpecContext) {
		k.Must(ctx, "create", "--name", "races", "--nodes", "3")
	}, NodeTimeout(loadTimeout))
})
