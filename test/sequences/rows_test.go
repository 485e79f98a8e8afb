package sequences_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
	"github.com/kluster-project/kluster/test/internal/sequence"
)

// drawRows leaves out the pulled row, because a sequence disconnects the registry.
func drawRows(seed uint64, count int) []ordinary.Row {
	candidates := slices.DeleteFunc(ordinary.All(), ordinary.Row.IsPulled)
	drawn := ordinary.Draw(rand.New(rand.NewPCG(seed, 1)), candidates, count)
	return ordinary.Named(ordinary.Names(drawn)...)
}

func mayLoseData(row ordinary.Row, keeps sequence.Keeps) bool {
	switch row.Data {
	case ordinary.InContainer:
		return keeps >= sequence.KeepsEmptyDirs
	case ordinary.InEmptyDir:
		return keeps >= sequence.KeepsPVCs
	default:
		return false
	}
}

// mayAnswerLate reports whether a row may have restarted, and be down without Kubernetes knowing it yet.
func mayAnswerLate(row ordinary.Row, keeps sequence.Keeps) bool {
	return keeps > sequence.KeepsContainers && (!row.ShowsReadiness() || row.Needs != "")
}

// checkRows judges the rows' first answers. It seeds a row again if a step was allowed to empty it.
func (r *runner) checkRows(ctx context.Context, answers map[string]string, keeps sequence.Keeps) {
	for _, row := range r.rows.Rows {
		want := r.rows.Want(row)
		switch {
		case mayAnswerLate(row, keeps):
			Eventually(ctx, row.Ask).WithArguments(r.Cluster).WithTimeout(harness.PodTimeout).WithPolling(time.Second).
				Should(Equal(want), "the answer of %s", row.Name)
		case mayLoseData(row, keeps) && answers[row.Name] == r.rows.Unseeded(row):
			row.Seed(ctx, r.Cluster)
		default:
			Expect(answers[row.Name]).To(Equal(want), "the first answer of %s", row.Name)
		}
	}
}
