// Package watch monitors a cluster during a run and reports node and API server outages, which can
// explain spec failures. If an outage lasts too long, it declares the cluster lost.
//
// This package is not an API: it changes without notice.
package watch

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/report"
)

const (
	// pollInterval is the time between readiness checks. It is also the delay before a closed watch is
	// restarted.
	pollInterval = time.Second
	// requestTimeout is long enough for a host that is busy running specs.
	requestTimeout = 5 * time.Second
	// watchTimeout replaces the server's random one, so that an expired watch differs from a broken one.
	watchTimeout = 30 * time.Minute
	// minOutage is the shortest API server outage that is reported as such.
	minOutage = 2 * time.Second
	// lostAfter is how long an outage may last, by default, before the run is aborted. A killed
	// component recovers within two minutes, and most Kubernetes specs give up after five.
	lostAfter = 5 * time.Minute
)

// Options configures the Cluster function.
type Options struct {
	Cluster string // cluster name
	Config  *rest.Config
	// Tell is called when an incident ends. When ctx is done, Tell is also called for each ongoing
	// incident. Calls are never concurrent.
	Tell func(report.Incident)
	// Lost is called at most once, when the API server has been down for LostAfter (default: five
	// minutes). If AllNodes is set, a node outage of that length also triggers it. Set AllNodes for
	// Kubernetes e2e specs, which each wait seven minutes for an unready node and then fail.
	Lost      func(error)
	LostAfter time.Duration
	AllNodes  bool
}

func (o Options) withDefaults() Options {
	lost := o.Lost
	var once sync.Once
	o.Lost = func(err error) {
		if lost != nil {
			once.Do(func() { lost(err) })
		}
	}
	o.LostAfter = cmp.Or(o.LostAfter, lostAfter)
	return o
}

// Cluster monitors a cluster until ctx is done.
func Cluster(ctx context.Context, o Options) error {
	pollConfig, watchConfig := rest.CopyConfig(o.Config), rest.CopyConfig(o.Config)
	pollConfig.Timeout = requestTimeout
	// Disable client-side rate limiting so that throttling is not mistaken for an outage.
	pollConfig.QPS, watchConfig.QPS = -1, -1
	poll, err := kubernetes.NewForConfig(pollConfig)
	if err != nil {
		return fmt.Errorf("creating Kubernetes client: %w", err)
	}
	watch, err := kubernetes.NewForConfig(watchConfig)
	if err != nil {
		return fmt.Errorf("creating Kubernetes client: %w", err)
	}
	o = o.withDefaults()
	a := &api{Options: o, reporter: &reporter{tell: o.Tell}}
	var group sync.WaitGroup
	group.Go(func() { a.follow(ctx, poll) })
	group.Go(func() { followNodes(ctx, watch, a) })
	group.Wait()
	return nil
}

// reporter serializes incident reports.
type reporter struct {
	mu   sync.Mutex
	tell func(report.Incident)
}

// reportOutage reports an outage with the given start and end times. The last argument is false if
// the outage was still ongoing when the run ended.
func (t *reporter) reportOutage(what, why string, from, to time.Time, over bool) {
	text := fmt.Sprintf("%s for %s, from %s to %s", what, to.Sub(from).Round(100*time.Millisecond), clock(from), clock(to))
	if !over {
		text += ", when the run ended"
	}
	if why = strings.Join(strings.Fields(why), " "); why != "" {
		text += ": " + why
	}
	t.report(from, text)
}

func (t *reporter) report(at time.Time, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tell(report.Incident{Time: at, Text: text})
}

// clock formats t as a UTC time of day, to match the node journals.
func clock(t time.Time) string { return t.UTC().Format("15:04:05") }
