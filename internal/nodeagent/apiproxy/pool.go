package apiproxy

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// health is an API server's state. The proxy tries servers with lower values first.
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

	// retired is true if the server was removed from the list. A retired server gets no new sessions.
	// Its health checks continue until its last session ends, so that its clients are disconnected if
	// it dies.
	retired  bool
	health   health
	fails    int
	sessions map[*session]struct{}
	// atFault is true if a stall of the whole host cannot explain the server's failures.
	atFault bool
}

// pool tracks the servers and their sessions.
type pool struct {
	timing Timing
	log    *slog.Logger
	dialer *net.Dialer
	own    string
	// firstReady is closed when the first server becomes ready. ownReady is closed when this node's
	// own server becomes ready.
	firstReady, ownReady chan struct{}
	// changed is signaled when a server's health changes.
	changed chan struct{}

	mu      sync.Mutex
	servers []*server
	closed  bool
	turn    int // round-robin index among equally preferred servers
	// recovered is when the last outage of all servers ended.
	recovered time.Time
}

func newPool(config Config) *pool {
	p := &pool{
		timing: config.Timing, log: config.Log, firstReady: make(chan struct{}), ownReady: make(chan struct{}), changed: make(chan struct{}, 1),
		dialer: Dialer(config.Timing.Timeout), own: config.Own,
	}
	p.set(config.Servers)
	return p
}

// set replaces the server list and returns the added servers. It marks removed servers as retired.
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

// removeRetired drops a server that is no longer configured and has no client connections. It
// reports whether it did.
func (p *pool) removeRetired(s *server) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.retired || len(s.sessions) > 0 {
		return false
	}
	p.servers = slices.DeleteFunc(p.servers, func(other *server) bool { return other == s })
	return true
}

// candidates returns the servers in the order in which to try them. Ready servers come first. The
// node's own server precedes the others, which rotate round-robin.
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
	// Wait for the first successful health check, because no server is known to work before then.
	wait.ForOr(ctx, p.timing.Hold, p.firstReady)
	for _, s := range p.candidates() {
		upstream, err := p.dialer.DialContext(ctx, "tcp", s.addr)
		if err != nil {
			p.recheck(s)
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

// recheck triggers a check of a ready server after a failed dial.
func (p *pool) recheck(s *server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.health == ready {
		wait.Nudge(s.nudge)
	}
}

// join registers a client connection with s. It returns false if the pool is closed, or if a ready
// server should be used instead because s is dead or was removed.
func (p *pool) join(s *server, session *session) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || (s.health == dead || s.retired) && p.anyReady() {
		return false
	}
	if p.own != "" && s.spare() {
		wait.Nudge(s.nudge) // s is now in use, so resume frequent checks
	}
	s.sessions[session] = struct{}{}
	return true
}

func (p *pool) leave(s *server, session *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(s.sessions, session)
}

// whenReady calls f once the node's own API server is ready. On a node without an API server, it
// waits for any server. It does not call f if ctx is done first.
func (p *pool) whenReady(ctx context.Context, f func(context.Context)) {
	ready := p.firstReady
	if p.own != "" {
		ready = p.ownReady
	}
	select {
	case <-ctx.Done():
	case <-ready:
		f(ctx)
	}
}

// markReady signals that s is ready. The caller must hold mu.
func (p *pool) markReady(s *server) {
	closeOnce(p.firstReady)
	if s.own {
		closeOnce(p.ownReady)
	}
}

func (p *pool) hasBeenReady() bool {
	select {
	case <-p.firstReady:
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

// report records a health check result. It disconnects the clients of unusable servers.
func (p *pool) report(s *server, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before, healthy, atFault := s.health, s.healthy(), s.atFault
	if ok {
		p.pass(s)
	} else {
		p.fail(s)
	}
	if s.own && healthy && !ok {
		p.recheckSpares()
	}
	if s.health != before {
		p.log.Info("API server health changed", "server", s.addr, "from", before, "to", s.health)
	} else if s.healthy() == healthy && s.atFault == atFault {
		return
	}
	wait.Nudge(p.changed)
	for _, other := range p.unusable() {
		other.closeSessions()
	}
}

// pass records a passed check. The caller must hold mu.
func (p *pool) pass(s *server) {
	if s.health == dead && p.hasBeenReady() && !p.anyHealthy() {
		p.recovered = time.Now()
	}
	s.health, s.fails, s.atFault = ready, 0, false
	p.markReady(s)
}

// fail records a failed check. After a stall of the host, one server always recovers first, so the
// others get time to follow. The caller must hold mu.
func (p *pool) fail(s *server) {
	s.fails++
	if s.fails < p.timing.Fails {
		return
	}
	s.health = dead
	failsAlone := p.anyHealthy() && time.Since(p.recovered) >= p.timing.Recovery
	if failsAlone || !p.hasBeenReady() {
		s.atFault = true
	}
}

// reportClosedPort records that s refuses connections, which a stalled server would accept.
func (p *pool) reportClosedPort(s *server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !s.atFault {
		s.atFault = true
		wait.Nudge(p.changed)
	}
}

func (s *server) closeSessions() {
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
		s.closeSessions()
	}
}
