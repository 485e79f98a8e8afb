package loadbalancer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/nodeagent/apiproxy"
	"github.com/kluster-project/kluster/internal/testutil/testport"
)

// balancer is a running load balancer in front of fake API servers.
type balancer struct {
	Kind
	ctx     context.Context //nolint:containedctx // the test's
	config  Config
	servers []*apiserver
	at      string
	ca      []byte
	changes chan []string
	health  chan string // "unknown ready" and the like
}

// inTempDir has a function for each load balancer kind that makes the kind run in a temporary
// directory. The configuration file there is named "config".
var inTempDir = map[string]func(k *Kind, dir string){
	"haproxy": func(k *Kind, dir string) {
		k.Live = HAProxy{Socket: filepath.Join(dir, "s")}
		k.Command = []string{"haproxy", "-db", "-f", k.File}
	},
	"nginx": func(k *Kind, dir string) {
		n := Nginx{File: k.File, Run: filepath.Join(dir, "run"), PID: filepath.Join(dir, "pid")}
		k.Live = n
		k.Command = []string{"nginx", "-e", "stderr", "-g", "daemon off; pid " + n.PID + ";", "-c", n.Run}
	},
}

// eachKind runs a test for each installed load balancer kind. It skips keepalived, because that
// kind uses haproxy in front of its virtual IP.
func eachKind(t *testing.T, test func(t *testing.T, kind string)) {
	t.Helper()
	for _, name := range Names() {
		if Get(name).Virtual {
			continue
		}
		t.Run(name, func(t *testing.T) { test(t, name) })
	}
}

func startBalancer(t *testing.T, kind string, servers int, of ...int) *balancer {
	t.Helper()
	b := startUnchecked(t, kind, servers, of...)
	b.watch(t)
	return b
}

// startUnchecked starts a load balancer without kluster's health checks.
func startUnchecked(t *testing.T, kind string, servers int, of ...int) *balancer {
	t.Helper()
	installed(t, kind)
	dir := t.TempDir()
	cert, ca := serverCertificate(t, "kubernetes")
	port, err := testport.Reserve(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{Kind: Get(kind), ca: ca, config: Config{Port: port, CAFile: filepath.Join(dir, "ca.crt"), Socket: filepath.Join(dir, "s")}}
	b.File = filepath.Join(dir, "config")
	inTempDir[kind](&b.Kind, dir)
	if err := os.WriteFile(b.config.CAFile, ca, 0o644); err != nil {
		t.Fatal(err)
	}
	for i := range servers {
		b.servers = append(b.servers, newAPIServer(t, fmt.Sprint(i), cert))
	}
	b.config.Backends = b.backends(of...)
	b.write(t, b.config)
	if err := b.Live.Prepare(); err != nil {
		t.Fatal(err)
	}
	run(t, b.Command)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	b.ctx, b.at = ctx, fmt.Sprintf("127.0.0.1:%d", b.config.Port)
	return b
}

// watch runs the API server health checks, with shorter intervals than in a cluster.
func (b *balancer) watch(t *testing.T) {
	t.Helper()
	timing := apiproxy.DefaultTiming
	timing.Interval, timing.Retry = 50*time.Millisecond, 10*time.Millisecond
	b.changes, b.health = make(chan []string), make(chan string, 1000)
	config := apiproxy.Config{
		Servers: addresses(b.config.Backends), Changes: b.changes, CAFile: b.config.CAFile, Timing: timing,
		Log: slog.New(healthLog{seen: b.health}),
	}
	done, told := make(chan struct{}), make(chan struct{})
	first := sync.OnceFunc(func() { close(told) })
	ctx, cancel := context.WithCancel(b.ctx)
	go func() {
		defer close(done)
		apiproxy.Watch(ctx, config, func(ctx context.Context, leave []string) error {
			defer first()
			return b.Live.Leave(ctx, leave)
		})
	}()
	t.Cleanup(func() { cancel(); <-done })
	<-told // haproxy's own health checks are now disabled
}

// write writes a configuration without applying it.
func (b *balancer) write(t *testing.T, c Config) []byte {
	t.Helper()
	text, err := b.Render(c)
	if err == nil {
		err = os.WriteFile(b.File, text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func addresses(backends []Backend) []string {
	var all []string
	for _, b := range backends {
		all = append(all, b.Addr.String())
	}
	return all
}

// healthLog reports changes in the health of the API servers.
type healthLog struct {
	slog.Handler
	seen chan string
}

func (l healthLog) Enabled(context.Context, slog.Level) bool { return true }

func (l healthLog) Handle(_ context.Context, r slog.Record) error {
	var words []string
	r.Attrs(func(a slog.Attr) bool {
		if a.Key == "from" || a.Key == "to" {
			words = append(words, fmt.Sprint(a.Value))
		}
		return true
	})
	l.seen <- strings.Join(words, " ")
	return nil
}

// until waits for the given change in a backend's health.
func (b *balancer) until(t *testing.T, change string) {
	t.Helper()
	for {
		select {
		case got := <-b.health:
			if got == change {
				return
			}
		case <-b.ctx.Done():
			t.Fatalf("no backend went %q", change)
		}
	}
}

func (b *balancer) backends(of ...int) []Backend {
	var out []Backend
	for _, i := range of {
		s := b.servers[i]
		out = append(out, Backend{Name: "cp" + s.name, Addr: netip.MustParseAddrPort(s.server.Listener.Addr().String())})
	}
	return out
}

// apply configures the load balancer to use the backends with the given indexes.
func (b *balancer) apply(t *testing.T, cut bool, of ...int) {
	t.Helper()
	c := b.config
	c.Backends = b.backends(of...)
	if err := b.Live.Apply(b.ctx, b.write(t, c), cut); err != nil {
		t.Fatal(err)
	}
	b.changes <- addresses(c.Backends)
}

// open starts a session and returns it with the index of its backend.
func (b *balancer) open(t *testing.T) (*tls.Conn, int) {
	t.Helper()
	return open(b.ctx, t, b.at, b.ca)
}

// serve checks that new sessions reach all of the given backends and no others.
func (b *balancer) serve(t *testing.T, want ...int) {
	t.Helper()
	var got []int
	for range 6 {
		_, by := b.open(t)
		got = append(got, by)
	}
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, want) {
		t.Errorf("%v serve, want %v", got, want)
	}
}

// has checks that the load balancer has exactly the given backends, including draining ones.
func (b *balancer) has(t *testing.T, want ...int) {
	t.Helper()
	var got []Backend
	var err error
	switch l := b.Live.(type) {
	case HAProxy:
		got, err = l.servers(b.ctx)
	case Nginx:
		var now nginxConfig
		now, err = l.now()
		got = now.Backends
	}
	slices.SortFunc(got, func(a, b Backend) int { return strings.Compare(a.Name, b.Name) })
	if err != nil || !slices.Equal(got, b.backends(want...)) {
		t.Errorf("backends are %v (error: %v), want %v", got, err, b.backends(want...))
	}
}

// lasts reports whether a session stays open for the given duration.
func lasts(t *testing.T, session *tls.Conn, within time.Duration) bool {
	t.Helper()
	if err := session.SetReadDeadline(time.Now().Add(within)); err != nil {
		t.Fatal(err)
	}
	_, err := session.Read(make([]byte, 1))
	return errors.Is(err, os.ErrDeadlineExceeded)
}

func TestBackendsChangeWhileItRuns(t *testing.T) { eachKind(t, testBackendsChangeWhileItRuns) }

func testBackendsChangeWhileItRuns(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 2, 0)
	first, _ := b.open(t)
	b.apply(t, false, 0, 1)
	b.serve(t, 0, 1)
	b.apply(t, false, 1)
	b.serve(t, 1)
	if !lasts(t, first, 200*time.Millisecond) {
		t.Error("the session with a backend that goes was cut")
	}
	b.apply(t, false, 0, 1) // add backend 0 again while it is still draining
	b.serve(t, 0, 1)
	b.has(t, 0, 1)
}

func TestRemovedBackendIsDisconnected(t *testing.T) { eachKind(t, testBackendThatGoesIsCut) }

func testBackendThatGoesIsCut(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 2, 0)
	session, _ := b.open(t)
	b.apply(t, true, 1)
	if lasts(t, session, 10*time.Second) {
		t.Error("the session with a backend that has gone goes on")
	}
	b.serve(t, 1)
	b.has(t, 1)
	b.apply(t, true, 1) // applying the same backends again changes nothing
}

// TestAddedBackendIsChecked checks that a backend added at runtime gets health checks.
func TestAddedBackendIsChecked(t *testing.T) { eachKind(t, testBackendThatCameIsChecked) }

func testBackendThatCameIsChecked(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 2, 0)
	b.apply(t, false, 0, 1)
	var session *tls.Conn
	for by := 0; by != 1; {
		session, by = b.open(t)
	}
	b.servers[1].ready.Store(false)
	if lasts(t, session, 30*time.Second) {
		t.Error("the session to a backend that is down was not cut")
	}
	b.serve(t, 0)
}

func TestBackendWithAnotherAddress(t *testing.T) { eachKind(t, testBackendWithAnotherAddress) }

func testBackendWithAnotherAddress(t *testing.T, kind string) {
	t.Helper()
	b := startBalancer(t, kind, 2, 0)
	b.servers[1].name = "0"
	b.apply(t, false, 1)
	b.has(t, 1)
}

func TestApplyWithoutHAProxy(t *testing.T) {
	l := HAProxy{Socket: filepath.Join(t.TempDir(), "none")}
	ctx, cancel := context.WithTimeout(t.Context(), 2*retry)
	defer cancel()
	if err := l.Apply(ctx, rendered(t, configs["one"]), false); err == nil {
		t.Error("no error")
	}
	if err := l.Apply(t.Context(), []byte("listen api\n"), false); err == nil {
		t.Error("no error of a configuration that is not ours")
	}
}
