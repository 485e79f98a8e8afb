package workload

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// repeat repeats a swap of c-1, which changes nothing.
func (f *fixture) repeat() (*Verdict, time.Duration) {
	f.t.Helper()
	check := Begin(f.t.Context(), f.open(), f.options(true))
	check.Changed("c-1")
	return f.end(check)
}

func TestAWorkloadThatASwapBroke(t *testing.T) {
	stillCrashing := func(want string) func(*fixture) {
		return func(f *fixture) {
			got, _ := f.swap(f.crashLoop)
			f.expect(got, want)
		}
	}
	for _, tt := range []struct {
		name string
		edit func(*appsv1.Deployment)
		then func(*fixture)
	}{
		{name: "is judged by the next", then: stillCrashing("web=broken")},
		{name: "is judged at once by a repeated swap", then: func(f *fixture) {
			got, waited := f.repeat()
			f.expect(got, "web=broken")
			f.expectWait(waited, 0)
		}},
		{name: "works again after going back, and is then forgotten", then: func(f *fixture) {
			got, _ := f.swap(func() { restartWeb(f) })
			f.expect(got, "web=working", "working again: Deployment x/web")

			f.setPod("web", crashed(0))
			f.pass(time.Minute)
			stillCrashing("web=not tested")(f)
		}},
		{
			name: "is forgotten when it is created again",
			edit: func(d *appsv1.Deployment) { d.UID = "another" }, then: stillCrashing("web=not tested"),
		},
		{
			name: "is forgotten when its pods' spec is edited",
			edit: func(d *appsv1.Deployment) { d.Spec.Template.Spec.Containers = []corev1.Container{{Image: "another"}} },
			then: stillCrashing("web=not tested"),
		},
		{
			name: "is not broken without replicas",
			edit: func(d *appsv1.Deployment) { d.Spec.Replicas = new(int32(0)) }, then: stillCrashing("web=not tested"),
		},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			stillCrashing("web=broken")(f)
			f.pass(time.Minute)
			if tt.edit != nil {
				f.editWeb(tt.edit)
			}
			tt.then(f)
		})
	}
}

func TestStoredExpectations(t *testing.T) {
	clustertest.InBubble(t, "a lost port is missed by the next swap too", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.listen("web", 80)
		for range 2 {
			got, _ := f.swap(func() {
				restartWeb(f)
				f.listen("web")
			})
			f.expect(got, "web=broken", "port 80")
			f.pass(time.Minute)
		}
	})
	clustertest.InBubble(t, "an error is new to the next swap too", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		for range 2 {
			got, _ := f.swap(func() {
				restartWeb(f)
				f.logEverySecond("web", "ERROR no socket", 30)
			})
			f.expect(got, "web=working", "log: ERROR no socket")
			f.pass(time.Minute)
		}
	})
	clustertest.InBubble(t, "a workload breaks when the user moves it to the canary", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		got, _ := f.swap(func() { f.setPod("web", runningFor(0), on("c-2")) })
		f.expect(got, "web=not tested")
		f.pass(time.Minute)
		f.setPod("web", crashed(time.Second))

		got, _ = f.repeat()

		f.expect(got, "web=broken")
	})
	clustertest.InBubble(t, "a run from before a swap does not count when the swap is repeated", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		f.finishRun(0)
		check := Begin(t.Context(), f.open(), f.options(true))
		f.pass(time.Second)
		f.finishRun(0)
		f.pass(time.Minute)
		check.RestartedAt("c-1", time.Now())
		check.Changed("c-1")
		restartWeb(f)
		got, _ := f.end(check)
		f.expect(got, "cron=not tested, web=working")

		got, _ = f.repeat()

		f.expect(got, "cron=not tested, web=working")
	})
	clustertest.InBubble(t, "a swap that ends without a verdict", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		check := Begin(t.Context(), f.open(), f.options(true))
		check.Changed("c-1")
		f.crashLoop()
		f.left = encode.JSON(check.Baseline())
		f.pass(time.Minute)

		got, _ := f.swap(f.crashLoop)

		f.expect(got, "web=broken")
	})
}

func TestTheBaselineOfAStop(t *testing.T) {
	clustertest.InBubble(t, "restarts from before a stop are not a crash loop", func(t *testing.T) {
		t.Helper()
		f := newFixture(t)
		old := runningFor(time.Hour)
		old.RestartCount = 2
		f.setPod("web", old)
		f.left = encode.JSON(Begin(t.Context(), f.open(), f.options(false)).Baseline())

		check := BeginAfter(t.Context(), f.open(), f.options(false), nil)
		f.crashLoop()
		f.startAfter(15*time.Second, "web")
		got, _ := f.end(check)

		f.expect(got, "web=working")
	})
}
