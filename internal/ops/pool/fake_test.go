package pool

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// The clusters of the first client's private pool of one node, and of the named pool "ci".
var first, second = privateName("1n", 1), privateName("1n", 2)

const shared1, shared2 = "pool-ci-1", "pool-ci-2"

var ci = Options{Pool: "ci"}

func privateName(content string, number int) string {
	return fmt.Sprintf("pool-%s-%d", hash("a", content), number)
}

var errBroken = errors.New("broken")

// fake implements clusters. Its key is the number of nodes, such as "1n", followed by inputs
// and image.
type fake struct {
	mu          sync.Mutex
	existing    map[string]string // creation IDs by cluster name
	calls       []string
	maintainers int
	inputs      string
	// image is the content of the prepared image "op".
	image string
	// hooks run during the call of the same name, such as "reset pool-1n-1", and give its result.
	hooks map[string]func() error
	// timeout and restart are those of the last reset, and exited holds the IDs of processes that have exited.
	timeout time.Duration
	restart reset.RestartPolicy
	exited  []int
}

func (f *fake) call(verb, name string, effect func()) error {
	f.mu.Lock()
	f.calls = append(f.calls, verb+" "+name)
	hook := f.hooks[verb+" "+name]
	f.mu.Unlock()
	if hook != nil {
		if err := hook(); err != nil {
			return err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	effect()
	return nil
}

func (f *fake) key(_ context.Context, cfg *clusterconfig.Cluster) (poolKey, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	content := fmt.Sprint(len(cfg.Nodes), "n", f.inputs)
	return poolKey{
		content: content, images: []string{f.image, "same"}, inputs: []input{{name: "app.yaml", digest: f.inputs}},
		former: formerKey{pool: "pool-" + content + f.image, base: content, images: []string{"old" + f.image, "same"}},
	}, nil
}

func (f *fake) creations(_ context.Context, name string) ([]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if id, ok := f.existing[name]; ok {
		return []string{id}, nil
	}
	return nil, nil
}

// create leaves the cluster behind if it fails.
func (f *fake) create(_ context.Context, cfg *clusterconfig.Cluster, creation string, _ time.Duration) error {
	f.mu.Lock()
	f.existing[cfg.Name] = creation
	f.mu.Unlock()
	return f.call("create", cfg.Name, func() {})
}

func (f *fake) reset(_ context.Context, name string, opt resetOptions) error {
	verb := "reset"
	switch {
	case len(opt.images) > 0:
		verb = "load " + strings.Join(opt.images, ",") + " into"
	case opt.clean:
		verb = "confirm"
	}
	return f.call(verb, name, func() { f.timeout, f.restart = opt.timeout, opt.restart })
}

func (f *fake) saveEvidence(_ context.Context, name, _, _ string) error {
	return f.call("save", name, func() {})
}

func (f *fake) canPause() bool { return true }

func (f *fake) kubeconfig(_ context.Context, name string, known []byte) ([]byte, error) {
	if known != nil {
		return known, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return []byte(f.existing[name]), nil
}

func (f *fake) pause(_ context.Context, name string) error { return f.call("pause", name, func() {}) }

func (f *fake) delete(ctx context.Context, name, _ string) error {
	if ids, _ := f.creations(ctx, name); len(ids) == 0 {
		return nil
	}
	return f.call("delete", name, func() { delete(f.existing, name) })
}

func (f *fake) startMaintainer() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.maintainers++
	return nil
}

func (f *fake) runs(process clusterlock.Creator) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !slices.Contains(f.exited, process.PID)
}

func (f *fake) exit(process clusterlock.Creator) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.exited = append(f.exited, process.PID)
}

// link is a client's connection to the records, which a test can cut.
type link struct {
	records provider.Records
	cut     atomic.Bool
}

func (l *link) Records(ctx context.Context) ([]provider.Record, error) {
	if l.cut.Load() {
		return nil, errBroken
	}
	return l.records.Records(ctx)
}

func (l *link) PutRecord(ctx context.Context, r provider.Record) (string, error) {
	if l.cut.Load() {
		return "", errBroken
	}
	return l.records.PutRecord(ctx, r)
}

func (l *link) RemoveRecord(ctx context.Context, r provider.Record) error {
	if l.cut.Load() {
		return errBroken
	}
	return l.records.RemoveRecord(ctx, r)
}

// notes is a reporter that keeps its notes.
type notes struct {
	status.Reporter
	lock sync.Mutex
	text strings.Builder
}

func (n *notes) Note(format string, args ...any) {
	n.lock.Lock()
	defer n.lock.Unlock()
	fmt.Fprintf(&n.text, format+"\n", args...)
}

// world is a client of pools with fake clusters and a fake clock.
type world struct {
	*Pools
	*fake
	link  *link
	notes *notes
	t     *testing.T
}

func newWorld(t *testing.T) world {
	t.Helper()
	f := &fake{existing: map[string]string{}, hooks: map[string]func() error{}}
	return world{fake: f, link: &link{records: providertest.New().Abilities().Records}, t: t}.client("a")
}

// client returns a client on another host that has the same clusters and records.
func (w world) client(name string) world {
	process := clusterlock.Creator{Boot: name, PIDNamespace: "ns", PID: 1, Started: "1"}
	w.link, w.notes = &link{records: w.link.records}, &notes{Reporter: status.Discard}
	w.Pools = newPools(w.link, identity{client: name, user: "me@" + name, process: process, runs: w.runs}, w.t.TempDir(), w.fake, w.notes)
	return w
}

// process returns another process of the client.
func (w world) process(pid int) clusterlock.Creator {
	process := w.store.me.process
	process.PID = pid
	return process
}

func (w world) withConfig(opt Options) Options {
	if opt.Config == nil {
		opt.Config = clustertest.Config(w.t, "ignored", 1)
	}
	opt.Config.Prepare.Images = []string{"op", "db"}
	return opt
}

func (w world) tryLeaseFor(ctx context.Context, opt Options, holder clusterlock.Creator) (*Lease, error) {
	l, err := w.Lease(ctx, w.withConfig(opt), holder)
	if err == nil {
		w.t.Cleanup(l.Detach)
	}
	return l, err
}

func (w world) tryLease(ctx context.Context, opt Options) (*Lease, error) {
	return w.tryLeaseFor(ctx, opt, clusterlock.Creator{})
}

func (w world) lease(opt Options) *Lease {
	w.t.Helper()
	l, err := w.tryLease(w.t.Context(), opt)
	w.must(err)
	return l
}

// leaseFor does what "kluster pool lease --pid" does.
func (w world) leaseFor(opt Options, holder clusterlock.Creator) *Lease {
	w.t.Helper()
	l, err := w.tryLeaseFor(w.t.Context(), opt, holder)
	w.must(err)
	l.Detach()
	return l
}

func (w world) fill(opt Options) []string {
	w.t.Helper()
	names, err := w.Fill(w.t.Context(), w.withConfig(opt))
	w.must(err)
	return names
}

// record returns a cluster's record as it is stored.
func (w world) record(name string) record {
	w.t.Helper()
	all, err := w.store.load(context.WithoutCancel(w.t.Context()))
	w.must(err)
	r, _ := xslices.Find(all, func(r record) bool { return r.Name == name })
	return r
}

func (w world) wantNote(want string) {
	w.t.Helper()
	w.notes.lock.Lock()
	defer w.notes.lock.Unlock()
	if got := w.notes.text.String(); !strings.Contains(got, want) {
		w.t.Errorf("notes = %q, want %q", got, want)
	}
}

// idle adds an idle cluster to an empty pool.
func (w world) idle() {
	w.t.Helper()
	w.must(w.lease(Options{}).Release(w.t.Context()))
	w.wantCalls("create " + first)
}

// maintain runs Maintain in the background, until stop is called or the test ends.
func (w world) maintain() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = w.Maintain(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(stop)
	synctest.Wait()
	return stop
}

func (w world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// pass advances the fake clock.
func (w world) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// wantCalls checks the calls since the previous check.
func (w world) wantCalls(want ...string) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	if diff := cmp.Diff(want, w.calls); diff != "" {
		w.t.Errorf("calls (-want +got):\n%s", diff)
	}
	w.calls = nil
}

func (w world) wantStates(want map[string]State) {
	w.t.Helper()
	infos, err := w.List(w.t.Context(), "")
	w.must(err)
	got := map[string]State{}
	for _, info := range infos {
		got[info.Name] = info.State
	}
	if !maps.Equal(got, want) {
		w.t.Errorf("states = %v, want %v", got, want)
	}
}

func (w world) wantNames(got []string, want ...string) {
	w.t.Helper()
	if !slices.Equal(got, want) {
		w.t.Errorf("names = %q, want %q", got, want)
	}
}
