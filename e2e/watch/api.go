package watch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// api polls the API server's readiness. It reports outages and calls Options.Lost if an outage
// lasts too long.
type api struct {
	Options
	*reporter

	since time.Time // start of the current outage; zero while ready
	why   error
	// hasDropped is true if a connection was lost during the current outage.
	hasDropped bool

	mu        sync.Mutex
	droppedAt time.Time // when a connection dropped; zero if none did
}

// connectionDropped records that a connection to the API server was lost. Polling alone can miss an
// outage, because a load balancer may hold the request until the server has restarted.
func (a *api) connectionDropped(at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.droppedAt.IsZero() {
		a.droppedAt = at
	}
}

// applyDroppedConnection treats a dropped connection as the start of an outage.
func (a *api) applyDroppedConnection() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.droppedAt.IsZero() {
		return
	}
	if a.since.IsZero() {
		a.since, a.why = a.droppedAt, errors.New("connections were dropped")
	}
	a.hasDropped, a.droppedAt = true, time.Time{}
}

func (a *api) follow(ctx context.Context, client kubernetes.Interface) {
	for {
		sent := time.Now()
		err := readyz(ctx, client)
		switch {
		case ctx.Err() != nil:
			a.reportCurrent(sent, false)
			return
		case err == nil:
			a.applyDroppedConnection()
			a.reportCurrent(time.Now(), true)
			a.since, a.hasDropped = time.Time{}, false
		default:
			a.recordFailure(sent, err)
		}
		// The next iteration handles cancellation and reports any ongoing outage.
		wait.For(ctx, pollInterval)
	}
}

func (a *api) recordFailure(sent time.Time, err error) {
	a.applyDroppedConnection()
	if a.since.IsZero() {
		a.since = sent
	}
	a.why = err // keep the latest error, because the first may only say that a connection dropped
	if gone := time.Since(a.since); gone >= a.LostAfter {
		a.Lost(a.lostError(gone))
	}
}

// lostError returns the error that aborts the run after a long outage.
func (a *api) lostError(gone time.Duration) error {
	how := "has not responded"
	if _, ok := errors.AsType[notReadyError](a.why); ok {
		how = "has not been ready"
	}
	return fmt.Errorf("the API server of cluster %s %s since %s (%s): %w", a.Cluster, how, clock(a.since), status.Short(gone), a.why)
}

// reportCurrent reports the current outage, if any. One that is shorter than minOutage matters only if it
// has cut connections, such as those of exec and logs: a fast host restarts an API server in that time.
func (a *api) reportCurrent(until time.Time, over bool) {
	switch {
	case !a.since.IsZero() && until.Sub(a.since) >= minOutage:
		a.reportOutage("the API server was not ready", a.why.Error(), a.since, until, over)
	case a.hasDropped:
		a.report(a.since, "connections to the API server were dropped at "+clock(a.since))
	}
}

// notReadyError means that the API server responded but is not ready.
type notReadyError string

func (e notReadyError) Error() string { return string(e) }

// readyz checks the API server's /readyz endpoint. A 4xx response counts as ready. The error lists
// the failed checks, if the server named any.
func readyz(ctx context.Context, client kubernetes.Interface) error {
	code := 0
	response := client.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).StatusCode(&code)
	err := response.Error()
	if err == nil || code >= http.StatusBadRequest && code < http.StatusInternalServerError {
		return nil
	}
	body, _ := response.Raw()
	var bad []string
	for line := range strings.Lines(string(body)) {
		if check, ok := strings.CutPrefix(strings.TrimSpace(line), "[-]"); ok {
			bad = append(bad, check)
		}
	}
	switch {
	case len(bad) > 0:
		return notReadyError(strings.Join(bad, ", "))
	case code >= http.StatusInternalServerError:
		return notReadyError(err.Error())
	default:
		return err
	}
}
