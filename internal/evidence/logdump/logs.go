// Package logdump exports a cluster's diagnostics to a directory that is safe to share: console
// output, journals, pod logs, configuration, container runtime state and API objects, including
// what was deleted. It also lists the likely causes of a failure in summary.txt, summary.json and
// index.html. It is the one collector of "export logs", pools, e2e runs and failed creates.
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
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/evidence/secretindex"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// Total size limits, in bytes, for each machine's logs and for the exported API objects.
const (
	maxNodeSize = 128 << 20
	maxAPISize  = 64 << 20
)

// Machine is a cluster node or an auxiliary container, such as the load balancer.
type Machine struct {
	provider.Node
	Role string
	// Runtime is the node's container runtime. It is nil for a machine without systemd or
	// containers, such as the load balancer.
	Runtime *cri.Runtime
	// KubeletLog, if set, is the log file of a kubelet that a test has started in place of the node's own.
	KubeletLog string
	// Config lists additional configuration files to export.
	Config []string
}

// Options configures Export.
type Options struct {
	Cluster  string
	Provider provider.Provider
	// Machines is empty if only the API is accessible. The pod logs then come from the API.
	Machines []Machine
	// API is the cluster's API client. If API is nil, APIError holds the reason. Both are nil if
	// the cluster never had an API server.
	API      *inventory.API
	APIError error
	// Secrets, if not nil, knows earlier values of the cluster's Secrets.
	Secrets *secretindex.Index
	// Since excludes older journal and log entries. The zero value includes all of them.
	Since time.Time
	// Namespaces, if not nil, lists the only namespaces to export.
	Namespaces []string
	// Failure, if set, describes the failed test at the top of the summary.
	Failure string
	// Changes, if set, lists what the test left changed.
	Changes string
	// Output, if set, is what the failed test printed.
	Output []byte
	// Dir is the output directory. It must be empty or not exist.
	Dir string
	// Mode is the mode of the files. The default is 0600.
	Mode os.FileMode
	// Reporter, if not nil, shows a progress step for each machine.
	Reporter status.Reporter
	// MaxNodeSize is the size limit per machine, in bytes. The default is 128 MiB.
	MaxNodeSize int
}

// Export writes the cluster's diagnostics to o.Dir. Items that cannot be collected are listed in
// the summary. Export fails if the directory cannot be written or ctx is canceled. A canceled
// export still returns a summary, marked as incomplete.
func Export(ctx context.Context, o Options) (*Summary, error) {
	e, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer e.out.Close()
	// Write a placeholder summary, in case the export is killed before it finishes.
	e.out.Share(0).Must(summaryFile, "This export is still running or was killed. Files may be missing or truncated.\n", e.Mode)
	e.gather(ctx)
	if len(e.Output) > 0 && !e.withholds() {
		e.out.Share(maxFileSize).Put(outputFile, e.Output, maxFileSize, collect.Tail)
	}
	if e.hasWithheld.Load() {
		e.miss(withheld, e.unknownSecrets)
	}
	s, err := e.summarize(ctx)
	if err != nil {
		return s, err
	}
	if ctx.Err() != nil {
		return s, fmt.Errorf("exporting logs: %w", context.Cause(ctx))
	}
	return s, nil
}

// open starts an export. The caller closes e.out.
func open(ctx context.Context, o Options) (*export, error) {
	o.Mode, o.MaxNodeSize = cmp.Or(o.Mode, 0o600), cmp.Or(o.MaxNodeSize, maxNodeSize)
	if o.Reporter == nil {
		o.Reporter = status.Discard
	}
	if err := createOutputDir(o.Dir); err != nil {
		return nil, err
	}
	out, err := collect.Open(o.Dir, o.Mode)
	if err != nil {
		return nil, err
	}
	e := &export{Options: o, out: out, taken: time.Now(), ended: func() error { return context.Cause(ctx) }}
	e.secrets = o.newIndex()
	e.api.share, e.api.listed = out.Share(maxAPISize), e.taken
	e.api.lists = map[string][]byte{}
	for _, m := range o.Machines {
		e.nodes = append(e.nodes, &nodeExport{
			export: e, Machine: m, dir: path.Join(nodesDir, m.Name), share: out.Share(o.MaxNodeSize), since: o.Since, saved: map[string]int{},
		})
	}
	return e, nil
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

	secrets *secretindex.Index
	// unknownSecrets says why some of their values are unknown. It changes only while nothing is collected.
	unknownSecrets error
	hasWithheld    atomic.Bool

	mu       sync.Mutex
	missing  []string
	findings []finding
	api      apiExport
	nodes    []*nodeExport // in the order of Machines
}

// covers reports whether the export includes a namespace. It includes all that is in none.
func (e *export) covers(namespace string) bool {
	return e.Namespaces == nil || namespace == "" || slices.Contains(e.Namespaces, namespace)
}

// gather collects from all machines and the API server concurrently.
func (e *export) gather(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.Logger{}) // client-go would print the errors of attempts that are retried
	_ = within(ctx, firstSecretsTimeout, func(ctx context.Context) error { return e.hideSecrets(ctx, e.API) })
	var all sync.WaitGroup
	listed := make(chan struct{})
	for _, n := range e.nodes {
		all.Go(func() {
			done := e.Reporter.Start("Collecting logs from "+n.Name, 0)
			n.gather(ctx, listed)
			done(nil)
		})
	}
	e.objects(ctx)
	close(listed)
	all.Wait()
	e.addDeletedObjects()
	// A Secret may have been created meanwhile, or the first attempt may have failed.
	e.miss("redacted files", e.hideSecrets(ctx, e.answeringAPI()))
	if e.hasWithheld.Load() && e.unknownSecrets == nil {
		e.gatherWithheldLogs(ctx)
	}
	e.writeObjects()
}

// gatherWithheldLogs collects the containers' logs of a cluster whose Secrets were read late.
func (e *export) gatherWithheldLogs(ctx context.Context) {
	if len(e.Machines) == 0 {
		e.logsFromAPI(ctx)
	}
	var all sync.WaitGroup
	for _, n := range e.nodes {
		if n.Runtime != nil {
			all.Go(func() { n.podLogs(ctx) })
		}
	}
	all.Wait()
}

// maxReasonLength limits the length of an error message in Summary.Missing.
const maxReasonLength = 500

// miss records that an item could not be collected. It does nothing if err is nil.
func (e *export) miss(what string, err error) {
	if err == nil {
		return
	}
	text := encode.OneLine(err.Error())
	if ended := e.ended(); ended != nil && isCancellation(err, ended) {
		text = ended.Error() // report only the reason for the cancellation
	} else if failed, ok := errors.AsType[*provider.ExecError](err); ok {
		text = fmt.Sprintf("command exited with status %d: %s", failed.Code, encode.OneLine(failed.Output))
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.missing = append(e.missing, what+": "+encode.Clip(text, maxReasonLength))
}

// missed returns the items that could not be collected, sorted and redacted.
func (e *export) missed() []string {
	missing := append([]string{}, e.missing...) // not nil, so that JSON shows []
	for i := range missing {
		e.hide(&missing[i])
	}
	slices.Sort(missing)
	return slices.Compact(missing)
}

// hide redacts text before it is encoded, because JSON or HTML escaping could hide its secrets from
// the redaction rules.
func (e *export) hide(texts ...*string) {
	for _, text := range texts {
		*text = string(e.out.Redact([]byte(*text)))
	}
}

// isCancellation reports whether err was caused by a canceled context.
func isCancellation(err, cause error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || strings.HasSuffix(err.Error(), cause.Error())
}

// find records a problem for the summary.
func (e *export) find(f finding) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.findings = append(e.findings, f)
}
