package apiproxy

import (
	"io"
	"log/slog"
	"testing"
	"time"
)

// changing starts a proxy and returns it with a channel that updates its server list.
func changing(t *testing.T, own string, addrs ...string) (*proxy, chan<- []string) {
	t.Helper()
	changes := make(chan []string)
	return startWith(t, Config{Own: own, Servers: addrs, Timing: timing, Changes: changes}, true), changes
}

// ended returns a channel that receives the error of the session's next read.
func ended(session io.Reader) <-chan error {
	read := make(chan error, 1)
	go func() { _, err := session.Read(make([]byte, 1)); read <- err }()
	return read
}

func TestServersChange(t *testing.T) {
	a, b := startServer(t, "a"), startServer(t, "b")
	p, changes := changing(t, "", a.addr)
	p.until(t, ready, a)
	read := ended(p.hang(t))
	changes <- []string{b.addr}
	p.until(t, ready, b)
	for range 3 {
		p.wantName(t, "b")
	}
	select {
	case err := <-read:
		t.Fatalf("the session with the server that went ended: %v", err)
	default:
	}
	// A removed server is still health-checked while it has sessions.
	a.unready.Store(true)
	p.until(t, dead, a)
	if err := <-read; err == nil {
		t.Error("the session with a dead server goes on")
	}
	a.unready.Store(false)
	changes <- []string{a.addr, b.addr}
	p.until(t, ready, a)
	if x, y := p.name(t), p.name(t); x == y {
		t.Errorf("%s answers twice", x)
	}
}

func TestRetiredServerIsRemoved(t *testing.T) {
	pool := newPool(Config{Servers: []string{"a", "b"}, Own: "a", Timing: timing})
	gone := pool.servers[0]
	talk := &session{}
	pool.servers[1].health = ready
	gone.sessions[talk] = struct{}{}
	if added := pool.set([]string{"b", "c"}); len(added) != 1 || added[0].addr != "c" {
		t.Errorf("added %v", added)
	}
	if pool.removeRetired(gone) || pool.removeRetired(pool.servers[1]) {
		t.Error("forgotten too early")
	}
	if pool.join(gone, &session{}) {
		t.Error("it got a new session")
	}
	pool.leave(gone, talk)
	if !pool.removeRetired(gone) || len(pool.servers) != 2 {
		t.Errorf("not forgotten: %v", pool.servers)
	}
	for range 4 { // round-robin continues for any number of servers
		if got := pool.candidates(); got[0].addr != "b" {
			t.Errorf("first is %s", got[0].addr)
		}
	}
}

func TestEmptyServerListIsIgnored(t *testing.T) {
	a := startServer(t, "a")
	p, changes := changing(t, "", a.addr)
	p.until(t, ready, a)
	changes <- nil
	select {
	case changes <- []string{a.addr}: // the proxy still receives updates
	case <-time.After(10 * time.Second):
		t.Fatal("changes are not heard any more")
	}
	p.wantName(t, "a")
}

// A failed dial only triggers a check of a ready server. On a slow host, many dials fail before a
// server is up.
func TestFailedDialTriggersCheck(t *testing.T) {
	pool := newPool(Config{Servers: []string{"a"}, Timing: timing})
	s := pool.servers[0]
	for is, checks := range map[health]int{unknown: 0, dead: 0, ready: 1} {
		s.health = is
		pool.recheck(s)
		if len(s.nudge) != checks {
			t.Errorf("%s: %d checks, not %d", is, len(s.nudge), checks)
		}
		for range checks {
			<-s.nudge
		}
	}
}

func TestSpareServersAreCheckedRarelyUntilLocalServerFails(t *testing.T) {
	pool := newPool(Config{Servers: []string{"a", "b"}, Own: "a", Timing: timing, Log: slog.New(slog.DiscardHandler)})
	own, other := pool.servers[0], pool.servers[1]
	pool.report(own, true)
	pool.report(other, true)
	if a, b := pool.checkDelay(own, true), pool.checkDelay(other, true); a != timing.Interval || b <= a {
		t.Errorf("the own server rests for %v, the other for %v", a, b)
	}
	pool.report(own, false)
	pool.report(own, false)
	if len(other.nudge) == 0 || len(pool.excluded()) > 0 {
		t.Errorf("an old check counts: %d new ones are asked for, and %v are left", len(other.nudge), pool.excluded())
	}
	pool.report(other, true)
	pool.report(own, false)
	if checkDelay := pool.checkDelay(other, true); checkDelay != timing.Interval || len(pool.excluded()) != 1 {
		t.Errorf("the only server rests for %v, and %v are left", checkDelay, pool.excluded())
	}
}
