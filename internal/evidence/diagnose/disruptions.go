package diagnose

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// recovery is how long after a disruption its effects may still end a container. A controller that
// cannot renew its lease exits after 10 seconds, and an API server needs about as long to start.
const recovery = 30 * time.Second

// disruption is a fault or a kluster command, with its times.
type disruption struct {
	history.Disruption
	began, ended time.Time
}

// disruptionsOf merges the notes that several nodes have of each disruption.
func disruptionsOf(journal []history.Entry) []disruption {
	var all []disruption
	for _, e := range oldestFirst(journal) {
		if e.Disruption == nil {
			continue
		}
		at := e.Time.Time()
		d := disruption{Disruption: *e.Disruption, began: at.Add(-e.Disruption.Before), ended: at.Add(e.Disruption.After)}
		if i := slices.IndexFunc(all, d.isSame); i >= 0 {
			all[i].ended = d.ended
			continue
		}
		all = append(all, d)
	}
	return all
}

func (d disruption) isSame(other disruption) bool {
	if d.Fault != "" {
		return d.Fault == other.Fault
	}
	return d.Disruption == other.Disruption
}

func oldestFirst(journal []history.Entry) []history.Entry {
	return slices.SortedStableFunc(slices.Values(journal), func(a, b history.Entry) int { return a.Time.Time().Compare(b.Time.Time()) })
}

func (d disruption) covers(at time.Time) bool {
	return !at.Before(d.began.Truncate(time.Second)) && at.Before(d.ended.Add(recovery))
}

// IsDisrupted reports whether a fault or a kluster command may still affect the cluster.
func IsDisrupted(f Facts) bool {
	return slices.ContainsFunc(disruptionsOf(f.Journal), func(d disruption) bool { return d.covers(f.Now) })
}

// counts reports whether an error or a warning belongs to the test. Those during a fault do, because
// they show how the workload coped with it.
func (v *view) counts(at time.Time) bool {
	isMaintenance := func(d disruption) bool { return d.Fault == "" && d.covers(at) }
	return !at.Before(v.from) && !slices.ContainsFunc(v.disruptions, isMaintenance)
}

// reaches reports whether the disruption can cause an exit. pod is nil if it is not known.
func (d disruption) reaches(e exit, pod *corev1.Pod) bool {
	r := d.Reach
	if r == nil {
		return true
	}
	if e.Reason == ReasonOOM && !r.Memory || len(r.Nodes) > 0 && !slices.Contains(r.Nodes, e.Node) {
		return false
	}
	return len(r.Pods) == 0 || slices.ContainsFunc(r.Pods, func(selector string) bool {
		if pod == nil {
			return strings.HasPrefix(selector+"/", e.Namespace+"/")
		}
		return faultspec.Selects(selector, pod)
	})
}

// excuse returns the disruption that explains an exit, or "". A node reports the exits of its own
// shutdown only after it has started again, so the time of the report matters too.
func (v *view) excuse(e exit) string {
	for _, d := range v.disruptions {
		if !d.reaches(e, v.pods[e.PodUID]) {
			continue
		}
		if e.PodCreated.Before(d.ended) && (d.covers(e.Finished) || d.Fault == "" && d.covers(e.reported)) {
			return d.Text
		}
	}
	return ""
}
