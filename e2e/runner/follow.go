package runner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/status"
)

const (
	// followTick is the log polling interval.
	followTick = 200 * time.Millisecond
	// evidenceTimeout limits the collection of one spec's diagnostics, and also its cleanup.
	evidenceTimeout = 100 * time.Second
)

// results records the results of one invocation, and collects the evidence of its failed specs.
type results struct {
	*run
	invocation invocation
	recorded   map[string]string // the state of each spec that has a result

	slots    chan struct{} // limits concurrent collections
	examined sync.WaitGroup
	mu       sync.Mutex
	errs     []error
}

func (r *run) newResults(inv invocation) *results {
	return &results{run: r, invocation: inv, recorded: map[string]string{}, slots: make(chan struct{}, max(1, r.Procs))}
}

// follow records the results in the suite's log from the given offset, until stop is called.
func (s *results) follow(ctx context.Context, from int64) (stop func(), err error) {
	log, err := os.Open(filepath.Join(s.Dir, rawLog(s.invocation.log)))
	if err != nil {
		return nil, fmt.Errorf("opening the suite's log: %w", err)
	}
	parser := newLogParser(s.followedSpecs(), s.invocation.procs, func(e event.Event) {
		e.Time = time.Now()
		if Failed(e.State) {
			s.learnSecrets(ctx)
		}
		if e.Kind == event.End {
			s.record(ctx, e)
			return
		}
		s.Watch.Event(s.Cluster, e)
	})
	unread := io.NewSectionReader(log, from, math.MaxInt64-from)
	read := func() { _, _ = io.Copy(parser, unread) } // Ginkgo's report has whatever is missed
	stopPolling := status.Every(followTick, read)
	return sync.OnceFunc(func() {
		stopPolling()
		read()
		log.Close()
	}), nil
}

// followedSpecs returns the specs whose results are taken from the log. A sentinel only counts once Ginkgo's
// report shows that its check has run.
func (s *results) followedSpecs() []Spec {
	return s.invocation.where(func(spec Spec) bool { return !slices.Contains(s.Sentinels, spec.Name) }).Specs
}

// record shows and stores an End event, and examines its spec in the background.
func (s *results) record(ctx context.Context, e event.Event) {
	e = s.withoutSecrets(e)
	s.Watch.Event(s.Cluster, e)
	s.store(e)
	s.examine(ctx, e)
}

// store writes an attempt to the journal.
func (s *results) store(e event.Event) {
	e.Proc = s.procInRound(e.Proc)
	end := entry{Event: e}
	s.recorded[e.Spec] = end.attemptState()
	start := event.Event{Time: end.began(), Kind: event.Start, Proc: e.Proc, Spec: e.Spec, Labels: e.Labels}
	s.fail(s.write(entry{Event: start}))
	s.fail(s.write(end))
}

// procInRound converts one of Ginkgo's process numbers. 0 means unknown.
func (s *results) procInRound(proc int) int {
	if proc == 0 {
		return 0
	}
	return proc + s.invocation.procOffset
}

// examine collects a failed spec's evidence and then removes what the spec left in the cluster.
// Both continue after an interrupt, like the cleanup of the specs themselves.
func (s *results) examine(ctx context.Context, e event.Event) {
	if !Failed(e.State) && len(e.Namespaces) == 0 {
		return
	}
	s.examined.Go(func() {
		s.slots <- struct{}{}
		defer func() { <-s.slots }()
		if Failed(e.State) && s.Evidence != nil {
			s.step(ctx, "collecting evidence for", e, s.collect)
		}
		if s.CleanUp != nil {
			s.step(ctx, "cleaning up after", e, s.CleanUp)
		}
	})
}

func (s *results) collect(ctx context.Context, e event.Event) error {
	dir, err := s.Evidence(ctx, e, entry{Event: e}.began())
	s.fail(s.write(entry{Event: event.Event{Kind: kindEvidence, Spec: e.Spec}, Evidence: filepath.ToSlash(dir)}))
	return err
}

// step runs do until it times out or the run is killed, and records its error as an incident.
func (s *results) step(ctx context.Context, doing string, e event.Event, do func(context.Context, event.Event) error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), evidenceTimeout)
	defer cancel()
	go func() {
		select {
		case <-s.Kill:
			cancel()
		case <-ctx.Done():
		}
	}()
	if err := do(ctx, e); err != nil {
		s.fail(s.incident(report.Incident{Time: time.Now(), Text: fmt.Sprintf("%s %q: %v", doing, e.Spec, err)}))
	}
}

func (s *results) fail(err error) {
	if err == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errs = append(s.errs, err)
}

// wait waits until all specs are examined. It returns the errors from writing the journal.
func (s *results) wait() error {
	s.examined.Wait()
	return errors.Join(s.errs...)
}
