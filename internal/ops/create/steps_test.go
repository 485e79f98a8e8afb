package create

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// The crash tests interrupt a create at each of Steps.
func TestStepsListsWhatEveryCreateRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		var mu sync.Mutex
		var ran []string
		ctx := steps.OnStep(t.Context(), func(_ context.Context, step string) {
			mu.Lock()
			defer mu.Unlock()
			ran = append(ran, step)
		})
		if _, err := Run(ctx, l.Env(t, l), labCreate(t, l, "c")); err != nil {
			t.Fatal(err)
		}
		slices.Sort(ran)
		if want := slices.Sorted(slices.Values(Steps())); !slices.Equal(ran, want) {
			t.Errorf("ran %q, want %q", ran, want)
		}
	})
}
