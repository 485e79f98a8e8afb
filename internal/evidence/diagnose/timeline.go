package diagnose

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// Moment is a row of the timeline.
type Moment struct {
	Time time.Time
	// Kind is "event", "warning", "crash", "exit", "denied", "fault" or "command".
	Kind string
	// Namespace is "" for what concerns the whole cluster.
	Namespace string
	Text      string
	File      string
}

const normalEvent = "event"

// Timeline returns what happened during the test, oldest first. It has at most limit rows. To fit,
// it omits the oldest Normal events first, and then the oldest of the rest.
func Timeline(f Facts, limit int) (moments []Moment, omitted int) {
	v := newView(f)
	moments = slices.Concat(v.eventMoments(), v.crashMoments(), v.deniedMoments(), blockedMoments(v), v.disruptionMoments())
	slices.SortStableFunc(moments, func(a, b Moment) int { return a.Time.Compare(b.Time) })
	omitted = max(0, len(moments)-limit)
	excess := omitted
	moments = slices.DeleteFunc(moments, func(m Moment) bool {
		if excess == 0 || m.Kind != normalEvent {
			return false
		}
		excess--
		return true
	})
	return moments[excess:], omitted
}

func times(n int) string {
	if n < 2 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", n)
}

func (v *view) eventMoments() []Moment {
	var moments []Moment
	for i := range v.Events {
		e := &v.Events[i]
		m := Moment{Time: firstTime(e), Kind: normalEvent, Namespace: e.InvolvedObject.Namespace, File: v.EventsFile}
		if m.Time.Before(v.from) {
			m.Time = inventory.EventTime(e)
		}
		if m.Time.Before(v.from) {
			continue
		}
		if e.Type == corev1.EventTypeWarning {
			m.Kind = "warning"
		}
		m.Text = fmt.Sprintf("%s %s: %s: %s%s", e.InvolvedObject.Kind, e.InvolvedObject.Name, e.Reason, quote(e.Message), times(inventory.EventCount(e)))
		moments = append(moments, m)
	}
	return moments
}

func (v *view) crashMoments() []Moment {
	var moments []Moment
	for _, c := range v.crashes() {
		m := Moment{Time: c.Time, Kind: "crash", Namespace: c.Namespace, Text: c.Text, File: c.place.File}
		if c.excuse != "" {
			m.Kind, m.Text = "exit", c.Text+", during "+c.excuse
		}
		moments = append(moments, m)
	}
	return moments
}

// deniedMoments has one row for the retries of a request.
func (v *view) deniedMoments() []Moment {
	var moments []Moment
	count := map[string]int{}
	for _, r := range v.denied() {
		text := r.String()
		if count[text] == 0 {
			moments = append(moments, Moment{Time: r.StageTimestamp, Kind: "denied", Namespace: r.ObjectRef.Namespace, Text: text, File: r.file})
		}
		count[text]++
	}
	for i, m := range moments {
		moments[i].Text += times(count[m.Text])
	}
	return moments
}

func (v *view) disruptionMoments() []Moment {
	var moments []Moment
	for _, d := range v.disruptions {
		if d.ended.Before(v.Since) {
			continue
		}
		kind := "fault"
		if d.Fault == "" {
			kind = "command"
		}
		moments = append(moments, Moment{Time: d.began, Kind: kind, Text: d.Text})
		if d.ended.Sub(d.began) >= time.Second && d.ended.Before(v.Now) {
			moments = append(moments, Moment{Time: d.ended, Kind: kind, Text: "end of " + d.Text})
		}
	}
	return moments
}
