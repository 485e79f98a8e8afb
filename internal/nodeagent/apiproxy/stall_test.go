package apiproxy

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestStallOfAllServers(t *testing.T) {
	for _, tc := range []struct {
		name       string
		closedPort bool
		// failsAfter is the time from the first server's recovery to the second one's last failed check.
		failsAfter time.Duration
		want       []string
	}{
		{name: "a server that recovers later keeps its sessions", failsAfter: 4 * time.Second},
		{name: "a server that fails new checks loses them", failsAfter: 6 * time.Second, want: []string{"b"}},
		{name: "a server that has exited is excluded at once", closedPort: true, want: []string{"b"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPool(Config{Servers: []string{"a", "b"}, Timing: DefaultTiming, Log: slog.New(slog.DiscardHandler)})
				a, b := p.servers[0], p.servers[1]
				for _, passes := range []bool{true, false, false} {
					p.report(a, passes)
					p.report(b, passes)
				}
				if tc.closedPort {
					p.reportClosedPort(b)
				}
				p.report(a, true)
				time.Sleep(tc.failsAfter) // synctest's clock
				p.report(b, false)
				if got := p.excluded(); !slices.Equal(got, tc.want) {
					t.Errorf("excluded servers: got %v, want %v", got, tc.want)
				}
			})
		})
	}
}
