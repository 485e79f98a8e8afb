package reset_test

import (
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("resets a cluster after any sequence of changes", func(ctx SpecContext) {
	random := harness.Random("changes")
	nodes := 1 + 2*random.IntN(2)
	s := newSubject(ctx, harness.Lease(ctx, nodes))
	s.prepare(ctx)
	s.startController(ctx)
	s.checkpoint(ctx)
	want := s.nodeState(ctx)
	paths := map[string]int{}
	DeferCleanup(func() {
		AddReportEntry(fmt.Sprintf("rounds by path, on %d nodes", nodes), fmt.Sprint(paths))
	})
	// The first change of each round walks through all changes, so that a short run covers most.
	order := random.Perm(len(changes))
	for round := range harness.Repetitions(15, 200) {
		var accepted []string
		for _, i := range append([]int{order[round%len(order)]}, random.Perm(len(changes))[:random.IntN(3)]...) {
			// An earlier change may have made the API reject this one.
			if s.try(ctx, changes[i]) {
				accepted = append(accepted, fmt.Sprintf("%d (%s)", i, changes[i].kubectl+changes[i].script))
			}
		}
		By(fmt.Sprintf("round %d: %v", round, accepted))
		Expect(accepted).NotTo(BeEmpty())
		r := s.reset(ctx, "reset")
		By(fmt.Sprintf("reset in %v on the %s path %s", r.took.Round(time.Millisecond), r.Path, r.Reason))
		Consistently(ctx, s.differences).WithTimeout(10 * time.Second).WithPolling(5 * time.Second).Should(BeEmpty())
		Expect(s.differences(ctx)).To(BeEmpty(), "ten seconds after the reset")
		s.works(ctx)
		Expect(s.nodeState(ctx)).To(Equal(want))
		s.DeletePod(ctx, "default", "probe")
		paths[r.Path]++
	}
}, NodeTimeout(3*time.Hour))
