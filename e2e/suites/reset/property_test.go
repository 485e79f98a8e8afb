package reset_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

var _ = It("resets a cluster after any sequence of changes", harness.Long, func(ctx SpecContext) {
	s := lease(ctx)
	s.prepare(ctx)
	s.startController(ctx)
	s.checkpoint(ctx)
	files := s.volumeFiles(ctx)
	random := rand.New(rand.NewPCG(uint64(GinkgoRandomSeed()), 0))
	reasons := map[string]int{}
	DeferCleanup(func() {
		AddReportEntry(fmt.Sprintf("rounds by path, seed %d", GinkgoRandomSeed()), fmt.Sprint(reasons))
	})
	for round := range *rounds {
		var accepted []string
		for _, i := range random.Perm(len(changes))[:1+random.IntN(3)] {
			// An earlier change may have made the API reject this one.
			if s.try(ctx, changes[i]) {
				accepted = append(accepted, fmt.Sprintf("%d (%s)", i, changes[i].kubectl+changes[i].script))
			}
		}
		By(fmt.Sprintf("round %d: %v", round, accepted))
		Expect(accepted).NotTo(BeEmpty())
		r := s.reset(ctx, "reset")
		By(fmt.Sprintf("reset in %v %s", r.took.Round(time.Millisecond), r.Reason))
		s.works(ctx)
		Expect(s.volumeFiles(ctx)).To(Equal(files))
		s.DeletePod(ctx, "default", "probe")
		if !r.Hard {
			r.Reason = "fast"
		}
		reasons[r.Reason]++
	}
}, NodeTimeout(3*time.Hour))
