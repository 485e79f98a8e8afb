package prepare

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

func TestCustomResourcesAreAwaited(t *testing.T) {
	operator := doc("v1", "Pod", "operator", "status: {phase: Succeeded}")
	for name, test := range map[string]struct {
		manifest, want string
		takes          time.Duration
	}{
		"Ready":                     {operator + doc("a.example/v1", "Database", "web", conditionOf("Ready", "True")), "", 0},
		"not Ready":                 {doc("a.example/v1", "Database", "web", conditionOf("Ready", "False")), "is not ready", time.Hour},
		"stalled":                   {doc("a.example/v1", "Database", "web", conditionOf("Stalled", "True")), "failed", 0},
		"an old generation":         {doc("a.example/v1", "Database", "web, generation: 2", "status: {observedGeneration: 1}"), "generation is 2", time.Hour},
		"no status yet":             {operator + doc("a.example/v1", "Database", "web", ""), "", firstStatusTime},
		"no operator":               {doc("a.example/v1", "Database", "web", ""), "", 0},
		"a kind without any status": {operator + doc("a.example/v1", "Widget", "web", ""), "", 0},
		"turned off":                {doc("a.example/v1", "Database", "web, annotations: {kluster.dev/wait: 'false'}", conditionOf("Ready", "False")), "", 0},
		"turned off for a standby":  {doc("v1", "Pod", "web, annotations: {kluster.dev/wait: 'false'}", conditionOf("Ready", "False")), "", 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := newCluster(t).prepare(t, test.manifest)
			took := time.Since(began)
			if (err == nil) != (test.want == "") || !strings.Contains(fmt.Sprint(err), test.want) || took < test.takes || took > test.takes+firstStatusTime/2 {
				t.Errorf("%s: after %s: %v", name, took, err)
			}
		})
	}
}

func TestJobThatIsDeletedBetweenTwoPolls(t *testing.T) {
	for lastStatus, want := range map[string]string{
		conditionOf("Complete", "True"): "<nil>",
		conditionOf("Failed", "True"):   "failed: Because",
		"":                              "failed: it was deleted before it completed",
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			const ttl = "spec: {ttlSecondsAfterFinished: 0}\n"
			last, err := parseObjects([]byte(doc("batch/v1", "Job", "web, namespace: default", ttl+lastStatus)), "")
			if err != nil {
				t.Fatal(err)
			}
			time.AfterFunc(45*time.Second+time.Millisecond, func() {
				jobs := batchv1.SchemeGroupVersion.WithResource("jobs")
				if err := c.api.Tracker().Update(jobs, last[0].content, "default"); err != nil {
					t.Error(err)
				}
				if err := c.api.Tracker().Delete(jobs, "default", "web"); err != nil {
					t.Error(err)
				}
			})
			if err := c.prepare(t, doc("batch/v1", "Job", "web", ttl)); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

func TestWait(t *testing.T) {
	for _, test := range []struct {
		wait     v1alpha1.Wait
		failures int
		want     string
	}{
		{v1alpha1.Wait{Resource: "db/main", For: "condition=Ready", Namespace: "a"}, 3, "--for=condition=Ready --namespace=a -- db/main <nil>"},
		{v1alpha1.Wait{Resource: "db", For: "create", Namespace: "a"}, 0, "--all -- db <nil>"},
		{v1alpha1.Wait{Resource: "db", For: "create", Namespace: "a", Selector: "x=y"}, 0, "--selector=x=y -- db <nil>"},
		{v1alpha1.Wait{Resource: "db/main", For: "create", Namespace: "a"}, 1e6, "waiting for create of db/main in namespace a: not found"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.failedWaits = test.failures
			err := c.run(t, v1alpha1.Prepare{Wait: []v1alpha1.Wait{test.wait}})
			if got := fmt.Sprint(c.applied[len(c.applied)-1], " ", err); !strings.HasSuffix(got, test.want) || len(c.applied) <= min(test.failures, 3) {
				t.Errorf("after %d calls: got %q, want %q", len(c.applied), got, test.want)
			}
		})
	}
}
