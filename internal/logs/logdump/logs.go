// Package logdump exports a cluster's diagnostics to a directory that is safe to share: console
// output, journals, pod logs, configuration, container runtime state and API objects. It also lists
// the likely causes of a failure in summary.txt, summary.json and index.html.
//
// Collection is concurrent and best-effort: a stopped machine or an unavailable API server is
// noted in the summary. Package collect redacts secrets and confines all writes to the directory.
package logdump

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/internal/logs/inventory"
	"github.com/kluster-project/kluster/provider"
)

// Total size limits, in bytes, for each machine's logs and for the exported API objects.
const (
	maxNodeSize = 64 << 20
	maxAPISize  = 64 << 20
)

// Machine is a cluster node or an auxiliary container, such as the load balancer.
type Machine struct {
	provider.Node
	Role string
	// Runtime is the node's container runtime. It is nil for a machine without systemd or
	// containers, such as the load balancer.
	Runtime *cri.Runtime
	// Config lists additional configuration files to export.
	Config []string
}

// Options configures Export.
type Options struct {
	Cluster  string
	Provider provider.Provider
	Machines []Machine
	// API is the cluster's API client. If API is nil, APIError holds the reason. Both are nil if
	// the cluster never had an API server.
	API      *inventory.API
	APIError error
	// Since excludes older journal and log entries. The zero value includes all of them.
	Since time.Time
	// Dir is the output directory. It must be empty or not exist.
	Dir string
	// Reporter, if not nil, shows a progress step for each machine.
	Reporter status.Reporter
	// MaxNodeSize is the size limit per machine, in bytes. The default is 64 MiB.
	MaxNodeSize int
}

// Export writes the cluster's diagnostics to o.Dir. Items that cannot be collected are listed in
// the summary. Export fails if the directory cannot be written or ctx is canceled. A canceled
// export still returns a summary, marked as incomplete.
func Export(ctx context.Context, o Options) (*Summary, error) {
	if err := createOutputDir(o.Dir); err != nil {
		return nil, err
	}
	out, err := collect.Open(o.Dir, 0o600)
	if err != nil {
		return nil, err
	}
	defer out.Close()
	if o.Reporter == nil {
		o.Reporter = status.Discard
	}
	e := &export{Options: o, out: out, taken: time.Now(), ended: func() error { return context.Cause(ctx) }}
	// Write a placeholder summary, in case the export is killed before it finishes.
	e.out.Share(0).Must(summaryFile, "This export is still running or was killed. Files may be missing or truncated.\n", 0o600)
	e.gather(ctx)
	s := e.summary(ctx)
	if err := e.writeSummary(s); err != nil {
		return s, err
	}
	if ctx.Err() != nil {
		return s, fmt.Errorf("exporting logs: %w", context.Cause(ctx))
	}
	return s, nil
}

// createOutputDir creates the output directory. An existing directory must be empty.
func createOutputDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return failure.With(fmt.Errorf("creating log directory: %w", err), failure.Exit(failure.CodeUsage))
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("reading log directory: %w", err)
	}
	if len(entries) > 0 {
		return failure.New(fmt.Sprintf("directory %s is not empty", dir),
			failure.Exit(failure.CodeUsage), failure.Hint("choose a new directory or remove the existing one"))
	}
	return nil
}

// export is the state of a running export.
type export struct {
	Options
	out   *collect.Dir
	taken time.Time
	// ended returns the reason why the export was canceled, or nil.
	ended func() error

	mu       sync.Mutex
	missing  []string
	findings []Cause
	api      struct { // results from the API server
		answers bool
		nodes   []corev1.Node
		pods    []corev1.Pod
	}
	nodes []*nodeExport // in the order of Machines
}

// gather collects from all machines and the API server concurrently.
func (e *export) gather(ctx context.Context) {
	var all sync.WaitGroup
	for _, m := range e.Machines {
		n := &nodeExport{
			export: e, Machine: m, dir: path.Join("nodes", m.Name),
			share: e.out.Share(cmp.Or(e.MaxNodeSize, maxNodeSize)), lastLines: map[string]lastLine{},
		}
		e.nodes = append(e.nodes, n)
		all.Go(func() {
			done := e.Reporter.Start("Collecting logs from "+m.Name, 0)
			n.gather(ctx)
			done(nil)
		})
	}
	all.Go(func() { e.objects(ctx) })
	all.Wait()
}

// maxReasonLength limits the length of an error message in Summary.Missing.
const maxReasonLength = 500

// miss records that an item could not be collected. It does nothing if err is nil.
func (e *export) miss(what string, err error) {
	if err == nil {
		return
	}
	text := oneLine(err.Error())
	if ended := e.ended(); ended != nil && isCancellation(err, ended) {
		text = ended.Error() // report only the reason for the cancellation
	} else if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		text = fmt.Sprintf("command exited with status %d: %s", failed.Code, oneLine(failed.Output))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.missing = append(e.missing, what+": "+clip(text, maxReasonLength))
}

// isCancellation reports whether err was caused by a canceled context.
func isCancellation(err, cause error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || strings.HasSuffix(err.Error(), cause.Error())
}

// find records a problem for the summary.
func (e *export) find(c Cause) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.findings = append(e.findings, c)
}
