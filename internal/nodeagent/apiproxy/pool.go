package apiproxy

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// health is a server's state. Lower values are preferred.
type health int

const (
	ready health = iota
	unknown
	dead
)

func (h health) String() string { return [...]string{"ready", "unknown", "dead"}[h] }

// server is an API server. Its mutable fields are guarded by pool.mu.
type server struct {
	addr string
	own  bool
	// nudge triggers an immediate check.
	nudge chan struct{}

	// retired servers get no new sessions. They are still checked until their last session ends, so
	// that no client stays connected to a dead server.
	retired  bool
	health   health
	fails    int
	sessions map[*session]struct{}
}

// pool tracks the servers and their sessions.
type pool struct {
	timing Timing
	log    *slog.Logger
	dialer *net.Dialer
	own    string
	// begun is closed when any server first becomes ready, and here when the node's own server
	// does.
	begun, here chan struct{}
	// changed is signaled when a server's health changes.
	changed chan struct{}

	mu      sync.Mutex
	servers []*server
	closed  bool
	turn    int // round-robin index among equally preferred servers
}

func newPool(config Config) *pool {
	p := &pool{
		timing: config.Timing, log: config.Log, begun: make(chan struct{}), here: make(chan struct{}), changed: make(chan struct{}, 1),
		dialer: Dialer(config.Timing.Timeout), own: config.Own,
	}
	p.set(config.Servers)
	return p
}

// set replaces the server list and returns the added servers. Servers not in addrs are retired.
func (p *pool) set(addrs []string) (added []*server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.servers {
		s.retired = !slices.Contains(addrs, s.addr)
	}
	for _, addr := range addrs {
		if slices.ContainsFunc(p.servers, func(s *server) bool { return s.addr == addr }) {
			continue
		}
		s := &server{
			addr: addr, own: addr == p.own, health: unknown,
			nudge: make(chan struct{}, 1), sessions: map[*session]struct{}{},
		}
		p.servers, added = append(p.servers, s), append(added, s)
	}
	return added
}

// forget removes s if it is retired and has no sessions, and reports whether it did.
func (p *pool) forget(s *server) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.retired || len(s.sessions) > 0 {
		return false
	}
	p.servers = slices.DeleteFunc(p.servers, func(other *server) bool { return other == s })
	return true
}

// candidates returns the servers in the order to try them: ready servers first, the node's own
// before the others, and the others round-robin.
func (p *pool) candidates() []*server {
	p.mu.Lock()
	defer p.mu.Unlock()
	current := slices.DeleteFunc(slices.Clone(p.servers), func(s *server) bool { return s.retired })
	turn := p.turn % max(1, len(current))
	order := append(slices.Clone(current[turn:]), current[:turn]...)
	if p.anyReady() {
		p.turn = turn + 1
	}
	slices.SortStableFunc(order, func(a, b *server) int {
		return cmp.Or(cmp.Compare(a.health, b.health), cmp.Compare(rank(a), rank(b)))
	})
	return order
}

func rank(s *server) int {
	if s.own {
		return 0
	}
	return 1
}

// anyReady reports whether a ready server can take a new session. The caller must hold mu.
func (p *pool) anyReady() bool {
	return slices.ContainsFunc(p.servers, func(s *server) bool { return s.health == ready && !s.retired })
}

// serve proxies a client to the first server that accepts the connection.
func (p *pool) serve(ctx context.Context, client net.Conn) {
	defer client.Close()
	// Until a check has passed, there is no way to pick a working server.
	wait.ForOr(ctx, p.timing.Hold, p.begun)
	for _, s := range p.candidates() {
		upstream, err := p.dialer.DialContext(ctx, "tcp", s.addr)
		if err != nil {
			p.doubt(s)
			continue
		}
		session := &session{client, upstream}
		if !p.join(s, session) {
			upstream.Close()
			continue
		}
		session.run()
		p.leave(s, session)
		return
	}
}

// doubt triggers a check of a ready server after a failed dial.
func (p *pool) doubt(s *server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.health == ready {
		wait.Nudge(s.nudge)
	}
}

// join registers a session. It returns false if the pool is closed, or if s died or was retired
// during the dial and another server is ready.
func (p *pool) join(s *server, session *session) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || (s.health == dead || s.retired) && p.anyReady() {
		return false
	}
	if p.own != "" && s.spare() {
		wait.Nudge(s.nudge) // no longer spare: resume frequent checks
	}
	s.sessions[session] = struct{}{}
	return true
}

func (p *pool) leave(s *server, session *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(s.sessions, session)
}

// whenReady calls f once the node's own server is ready, or any server if the node has none. It
// does not call f if ctx is done first.
func (p *pool) whenReady(ctx context.Context, f func(context.Context)) {
	ready := p.begun
	if p.own != "" {
		ready = p.here
	}
	select {
	case <-ctx.Done():
	case <-ready:
		f(ctx)
	}
}

// begin signals that s is ready. The caller must hold mu.
func (p *pool) begin(s *server) {
	closeOnce(p.begun)
	if s.own {
		closeOnce(p.here)
	}
}

func (p *pool) hasBegun() bool {
	select {
	case <-p.begun:
		return true
	default:
		return false
	}
}

func closeOnce(c chan struct{}) {
	select {
	case <-c:
	default:
		close(c)
	}
}

// report records the result of a check and closes the sessions of the servers that leaving returns.
func (p *pool) report(s *server, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, sound := s.health, s.sound()
	if ok {
		s.health, s.fails = ready, 0
		p.begin(s)
	} else if s.fails++; s.fails >= p.timing.Fails {
		s.health = dead
	}
	if s.own && sound && !ok {
		p.doubtSpares()
	}
	if s.health != before {
		p.log.Info("API server health changed", "server", s.addr, "from", before, "to", s.health)
	} else if s.sound() == sound {
		return
	}
	wait.Nudge(p.changed)
	for _, other := range p.leaving() {
		other.cut()
	}
}

func (s *server) cut() {
	for session := range s.sessions {
		session.close()
	}
}

// close closes all sessions and rejects new ones.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for _, s := range p.servers {
		s.cut()
	}
}
