//go:build integration

package e2erun

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// waiting is a suite of two specs. The first spec blocks until it is interrupted.
const waiting = "./testdata/waiting"

// waitingRun prepares a run of the waiting suite. The cluster's /readyz requests go to the given
// handler.
func waitingRun(t *testing.T, readyz http.HandlerFunc) (*Runner, Options, *waitingFiles) {
	t.Helper()
	files := &waitingFiles{filepath.Join(t.TempDir(), "waiting"), filepath.Join(t.TempDir(), "clean")}
	t.Setenv("WAITING", files.waiting)
	r, clusters := newRunner(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path == "/readyz" {
			readyz(w, q)
			return
		}
		api(w, q)
	}))
	t.Cleanup(server.Close)
	clusters.api = server.URL
	return r, Options{Suite: waiting, Dir: filepath.Join(t.TempDir(), "report"), Target: toCreate("c")}, files
}

// waitingFiles are the files through which the suite and the test synchronize.
type waitingFiles struct {
	waiting string // created when the first spec starts to block
	clean   string // if CLEAN_WHEN is set to this path, the spec's cleanup blocks until the file exists
}

func TestALostAPIEndsTheRun(t *testing.T) {
	var files *waitingFiles
	r, opt, made := waitingRun(t, func(http.ResponseWriter, *http.Request) {
		if files != nil && exists(files.waiting) {
			panic(http.ErrAbortHandler) // drop the connection
		}
	})
	files, r.LostAfter = made, 2*time.Second
	got, err := r.Run(t.Context(), opt)
	if err == nil || !strings.Contains(err.Error(), "0 of 2 specs ran: the API server of cluster c has not responded since ") || failure.Code(err) != failure.CodeFailed {
		t.Fatalf("err %v, exit code %d", err, failure.Code(err))
	}
	if s := got.Summarize(); s.Missing != 2 || s.Verdict != report.VerdictIncomplete {
		t.Errorf("summary %+v", s)
	}
	if len(got.Incidents) != 1 || !strings.Contains(got.Incidents[0].Text, "the API server was not ready") {
		t.Errorf("incidents %+v", got.Incidents)
	}
	if !strings.Contains(got.Interrupted, "the API server of cluster c has not responded") || !exists(filepath.Join(opt.Dir, HTMLFile)) {
		t.Errorf("interrupted by %q, written %t", got.Interrupted, exists(filepath.Join(opt.Dir, HTMLFile)))
	}
}

// TestClustersAreWatchedToTheEnd checks that monitoring continues after an interrupt. The
// interrupted spec's cleanup blocks until the monitor polls /readyz again.
func TestClustersAreWatchedToTheEnd(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	var files *waitingFiles
	var after atomic.Int32 // number of /readyz requests after the interrupt
	r, opt, made := waitingRun(t, func(http.ResponseWriter, *http.Request) {
		if ctx.Err() != nil && after.Add(1) == 2 { // the first request may have been sent before the interrupt
			if err := os.WriteFile(files.clean, nil, 0o644); err != nil {
				t.Error(err)
			}
		}
	})
	files = made
	t.Setenv("CLEAN_WHEN", files.clean)
	go func() {
		if await(t.Context(), files.waiting) {
			cancel(errors.New("enough"))
		}
	}()
	got, err := r.Run(ctx, opt)
	if got == nil || err == nil || !strings.Contains(err.Error(), "enough") {
		t.Fatalf("report %v, err %v", got, err)
	}
	if !exists(files.clean) {
		t.Errorf("the API was asked %d times while the suite ended", after.Load())
	}
}
