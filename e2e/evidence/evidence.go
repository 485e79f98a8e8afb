// Package evidence collects diagnostics for a failed spec:
//   - the objects, events and pod logs in the spec's namespaces
//   - kube-system logs and node journals for the time the spec ran
//   - node conditions
//   - a script that reruns the spec
//
// Secrets and tokens are redacted.
//
// This package is not meant for use outside kluster, although its released names keep compiling.
package evidence

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/internal/logs/inventory"
)

// The timeouts are short, because other failed specs may be queued.
const (
	collectTimeout = 25 * time.Second
	requestTimeout = 10 * time.Second
	// maxConcurrent limits concurrent API requests (per Collect call) and concurrent commands in
	// nodes (per Collector).
	maxConcurrent = 8
)

// Options configures a Collector.
type Options struct {
	Config *rest.Config
	// Dir is the report directory.
	Dir string
	// Nodes lists the cluster's nodes. Units lists the systemd units whose journals are collected
	// from each node.
	Nodes []report.Node
	Units []string
	// Exec runs a command in a node and waits for it. It is nil if the nodes are not accessible.
	Exec func(ctx context.Context, node string, argv []string, stdout io.Writer) error
	// Again returns the command that reruns a single spec.
	Again func(spec string) []string
}

// Collector collects evidence from one cluster. It is safe for concurrent use.
type Collector struct {
	Options
	api *inventory.API
	// execs is a semaphore that limits concurrent node commands.
	execs chan struct{}
}

// New returns a Collector. It does not contact the cluster.
func New(o Options) (*Collector, error) {
	cfg := rest.CopyConfig(o.Config)
	cfg.QPS = -1
	cfg.Timeout = requestTimeout
	cfg.WarningHandler = rest.NoWarnings{}
	api, err := inventory.New(cfg)
	if err != nil {
		return nil, err
	}
	return &Collector{Options: o, api: api, execs: make(chan struct{}, maxConcurrent)}, nil
}

// Collect writes the evidence for a failed spec to a new directory and returns its path relative to
// the report directory. The start argument is the spec's start time, or zero if unknown. Collect
// fails only if it cannot create the directory. It lists any items that it could not collect in
// summary.txt.
func (c *Collector) Collect(ctx context.Context, e event.Event, start time.Time) (string, error) {
	dir, err := createDir(c.Dir, e.Spec)
	if err != nil {
		return "", fmt.Errorf("creating evidence directory: %w", err)
	}
	out, err := collect.Open(filepath.Join(c.Dir, dir), 0o644)
	if err != nil {
		return "", err
	}
	defer out.Close()
	ctx, cancel := context.WithTimeoutCause(ctx, collectTimeout, fmt.Errorf("timed out after %s", collectTimeout))
	defer cancel()
	s := &collection{
		Collector: c, event: e, start: start, now: time.Now(),
		files:    out.Share(maxDirSize),
		requests: make(chan struct{}, maxConcurrent),
	}
	s.files.Must("again.sh", c.again(e.Spec), 0o755)
	s.gather(ctx)
	s.files.Must("summary.txt", s.summary(), 0o644)
	return dir, nil
}

// collection holds the state of one Collect call.
type collection struct {
	*Collector
	event      event.Event
	start, now time.Time
	files      *collect.Share
	requests   chan struct{} // semaphore for API requests

	group   sync.WaitGroup
	mu      sync.Mutex
	missing []string

	spaces []string // the spec's namespaces
}

// defaultLogAge is how far back logs are collected when the spec's start time is unknown.
const defaultLogAge = 5 * time.Minute

// since returns the start of the time range for journals and logs.
func (s *collection) since() time.Time {
	if s.start.IsZero() {
		return s.now.Add(-defaultLogAge)
	}
	return s.start
}

// gather collects all evidence. It starts with the journals, which do not depend on the API server.
func (s *collection) gather(ctx context.Context) {
	if s.Exec != nil {
		for _, node := range s.Nodes {
			s.try(ctx, s.execs, "journal of "+node.Name, func(ctx context.Context) error { return s.journal(ctx, node.Name) })
		}
	}
	s.tryAPI(ctx, "node conditions", s.conditions)
	s.tryAPI(ctx, "node events", s.nodeEvents)
	s.tryAPI(ctx, "spec namespaces", s.namespaces)
	s.tryAPI(ctx, "pods in "+metav1.NamespaceSystem, func(ctx context.Context) error {
		since := metav1.NewTime(s.since())
		return s.pods(ctx, metav1.NamespaceSystem, &since)
	})
	s.group.Wait()
}

// tryAPI runs a collection step in the background, within the limit on concurrent API requests.
func (s *collection) tryAPI(ctx context.Context, what string, part func(context.Context) error) {
	s.try(ctx, s.requests, what, part)
}

// try runs one collection step in a goroutine once the semaphore has a free slot. A failed step is
// listed in summary.txt.
func (s *collection) try(ctx context.Context, slots chan struct{}, what string, part func(context.Context) error) {
	s.group.Go(func() {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		case <-ctx.Done():
			s.miss(what, context.Cause(ctx))
			return
		}
		if err := part(ctx); err != nil {
			s.miss(what, err)
		}
	})
}

func (s *collection) miss(what string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.missing = append(s.missing, fmt.Sprintf("%s: %v", what, err))
}

// createDir creates a directory for one attempt of a spec and returns its path relative to the
// report directory.
func createDir(report, spec string) (string, error) {
	if err := os.MkdirAll(filepath.Join(report, "evidence"), 0o755); err != nil {
		return "", err
	}
	name := "evidence/" + dirName(spec)
	for attempt := 1; ; attempt++ {
		dir := name
		if attempt > 1 {
			dir = fmt.Sprintf("%s-%d", name, attempt)
		}
		err := os.Mkdir(filepath.Join(report, filepath.FromSlash(dir)), 0o755)
		if !os.IsExist(err) {
			return dir, err
		}
	}
}
