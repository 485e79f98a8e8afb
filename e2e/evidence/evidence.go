// Package evidence saves the evidence of a failed spec: what "kluster export logs" saves, limited to
// the time and the namespaces of the spec, and a script that reruns the spec.
//
// This package is not an API: it changes without notice.
package evidence

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
)

const (
	// The timeouts are short, because other failed specs may be queued.
	collectTimeout = 90 * time.Second
	requestTimeout = 10 * time.Second
	// maxNodeSize limits each node's files, in bytes, because many specs may fail.
	maxNodeSize = 48 << 20
	// defaultLogAge is how far back logs are collected when the spec's start time is unknown.
	defaultLogAge = 5 * time.Minute
)

// Options configures a Collector.
type Options struct {
	Config *rest.Config
	// Dir is the report directory.
	Dir string
	// Cluster is the name of the cluster.
	Cluster string
	// AddNodes adds the cluster's nodes to an export. If it is nil, only the API is used.
	AddNodes func(context.Context, *logdump.Options) error
	// Secrets, if not nil, knows earlier values of the cluster's Secrets.
	Secrets *secretindex.Index
	// Again returns the command that reruns a single spec.
	Again func(spec string) []string
}

// Collector collects evidence from one cluster. It is safe for concurrent use.
type Collector struct {
	Options
	api *inventory.API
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
	return &Collector{Options: o, api: api}, nil
}

// Collect writes the evidence for a failed spec to a new directory and returns its path relative to
// the report directory. The start argument is the spec's start time, or zero if unknown. Collect
// fails only if it cannot write the directory. It lists any items that it could not collect in
// summary.txt.
func (c *Collector) Collect(ctx context.Context, e event.Event, start time.Time) (string, error) {
	dir, err := createDir(c.Dir, e.Spec)
	if err != nil {
		return "", fmt.Errorf("creating evidence directory: %w", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, collectTimeout, fmt.Errorf("timed out after %s", collectTimeout))
	defer cancel()
	export := c.exportOptions(ctx, e, start)
	export.Dir = filepath.Join(c.Dir, dir)
	summary, err := logdump.Export(ctx, export)
	if err != nil && (summary == nil || summary.Complete) {
		return dir, err
	}
	return dir, os.WriteFile(filepath.Join(export.Dir, "again.sh"), []byte(c.again(e.Spec)), 0o755)
}

func (c *Collector) exportOptions(ctx context.Context, e event.Event, start time.Time) logdump.Options {
	o := logdump.Options{Cluster: c.Cluster, API: c.api, Secrets: c.Secrets, Since: start, Mode: 0o644, MaxNodeSize: maxNodeSize}
	if start.IsZero() {
		o.Since = time.Now().Add(-defaultLogAge)
	}
	var own []string
	own, o.Namespaces = c.namespaces(ctx, e, start)
	o.Failure = describe(e, start, own)
	if c.AddNodes == nil {
		return o
	}
	if err := c.AddNodes(ctx, &o); err != nil {
		o.Failure += fmt.Sprintf("\nthe nodes were not found: %v\n", err)
	}
	return o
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
