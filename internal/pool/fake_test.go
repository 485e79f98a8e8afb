package pool

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

const first, second = "pool-1n-1", "pool-1n-2"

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
	base := fmt.Sprint(len(cfg.Nodes), "n", f.inputs)
	return poolKey{pool: poolPrefix + base + f.image, base: base, images: map[string]string{"op": f.image, "db": "same"}}, nil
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
	return f.call(verb, name, func() {})
}

func (f *fake) saveEvidence(_ context.Context, name, _ string) error {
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

// world is a set of pools with fake clusters and a fake clock.
type world struct {
	*Pools
	*fake
	t *testing.T
}

func newWorld(t *testing.T) world {
	t.Helper()
	self, _ := clustertest.Creators(t)
	f := &fake{existing: map[string]string{}, hooks: map[string]func() error{}}
	return world{&Pools{store: store{dir: t.TempDir(), self: self}, clusters: f, reporter: status.Discard}, f, t}
}

func (w world) tryLease(ctx context.Context, opt LeaseOptions) (*Lease, error) {
	if opt.Config == nil {
		opt.Config = clustertest.Config(w.t, "ignored", 1)
	}
	return w.Lease(ctx, opt)
}

func (w world) lease(opt LeaseOptions) *Lease {
	w.t.Helper()
	l, err := w.tryLease(w.t.Context(), opt)
	w.must(err)
	return l
}

// idle adds an idle cluster to an empty pool.
func (w world) idle() {
	w.t.Helper()
	w.must(w.lease(LeaseOptions{}).Release(w.t.Context()))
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
	infos, err := w.List(w.t.Context())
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
