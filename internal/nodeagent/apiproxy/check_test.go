package apiproxy

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http/httptrace"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeLimitOfACheck(t *testing.T) {
	for _, tc := range []struct {
		name         string
		handshake    bool
		handshakeErr error
		want         time.Duration
	}{
		{name: "a frozen server", want: DefaultTiming.Timeout},
		{name: "a failed handshake", handshake: true, handshakeErr: errors.New("EOF"), want: DefaultTiming.Timeout},
		{name: "a busy server", handshake: true, want: DefaultTiming.Patience},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				ctx, cancel := newChecker("a", Config{Timing: DefaultTiming}).withLimit(context.Background())
				defer cancel()
				if tc.handshake {
					httptrace.ContextClientTrace(ctx).TLSHandshakeDone(tls.ConnectionState{}, tc.handshakeErr)
				}
				<-ctx.Done()
				if got := time.Since(began); got != tc.want {
					t.Errorf("time limit: got %v, want %v", got, tc.want)
				}
			})
		})
	}
}

func TestBusyServerKeepsItsSessions(t *testing.T) {
	a, b := startServer(t, "a"), startServer(t, "b")
	config := Config{Own: a.addr, Servers: []string{a.addr, b.addr}, Timing: timing}
	config.Timing.Patience = time.Hour
	p := startWith(t, config, true)
	p.until(t, ready, a, b)
	session := p.hang(t)
	ended := make(chan error, 1)
	go func() {
		_, err := session.Read(make([]byte, 1))
		ended <- err
	}()

	a.slow.Store(true)
	for range timing.Fails + 1 {
		select {
		case <-a.slowChecks:
		case err := <-ended:
			t.Fatalf("the session with a busy server ended with %v, want it to stay open", err)
		}
	}
	p.wantName(t, "a")
}
