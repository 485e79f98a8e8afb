package reset

import (
	"slices"
	"testing"
)

var newImage = []string{"docker.io/library/op:dev"}

func running(name, image, metadata, status string) string {
	return podWith(name, metadata, "containers: [{name: c, image: '"+image+"'}]", status)
}

func TestThePodsOfANewImageAreNotProven(t *testing.T) {
	w := newWorld(t, objects{
		"pods/ns/short": running("short", "op:dev", "", readyStatus),
		"pods/ns/long":  running("long", "docker.io/library/op:dev", "", readyStatus),
		"pods/ns/done":  running("done", "op:dev", "", "{phase: Succeeded}"),
		"pods/ns/other": running("other", "op:v1", "", readyStatus),
	}, nil)
	w.plan.images = newImage
	if got := w.restarts(); got != "long short" || len(w.goal.saved.workers(w.plan)) != 2 {
		t.Errorf("restarts %q, and waits for the work of %d", got, len(w.goal.saved.workers(w.plan)))
	}
}

func TestEveryPodThatFinishedWithTheImageCounts(t *testing.T) {
	b := newBaseline(objects{
		"pods/ns/plain":   running("plain", "op:dev", "", "{phase: Succeeded}"),
		"pods/ns/expires": running("expires", "op:dev", ownedByJob, "{phase: Succeeded}"),
		"jobs/ns/j":       manifest("Job", "j", "uid: j", "spec: {ttlSecondsAfterFinished: 1}, status: {conditions: [{type: Complete}]}"),
		"pods/ns/runs":    running("runs", "op:dev", "", readyStatus),
	}.state(t))
	got := b.finishedWith(newImage, []FinishedPod{{"ns/gone", []string{"op:dev"}}, {"ns/other", []string{"op:v1"}}})
	if want := []string{"ns/expires", "ns/gone", "ns/plain"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAResetWaitsForCustomResources(t *testing.T) {
	widget := func(ready string) state {
		return objects{"example.com/w/ns/w": manifest("Widget", "w", "", "status: {conditions: [{type: Ready, status: '"+ready+"', message: broken}]}")}.state(t)
	}
	if got := newBaseline(widget("True")).unreadyResource(widget("False")); got != "Widget ns/w: broken" {
		t.Errorf("waits for %q", got)
	}
}
