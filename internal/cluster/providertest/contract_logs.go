package providertest

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/providertest/program"
	"github.com/kluster-project/kluster/provider"
)

// TestLogs checks LogOptions.Since. It also checks that following a log ends when the node stops or
// the context is canceled.
func (s *suite) TestLogs(t *testing.T) {
	id := s.start(t, "a").ID
	s.waitForGreetings(t, id, 1)
	var later bytes.Buffer
	if err := s.p.Logs(t.Context(), id, provider.LogOptions{Since: time.Now().Add(time.Hour)}, &later); err != nil || later.Len() > 0 {
		t.Errorf("Logs with a future Since = %q, %v; want no output", later.String(), err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := s.follow(ctx, t, id)
	cancel()
	wantIs(t, await(t, ended), context.Canceled)

	ended = s.follow(t.Context(), t, id)
	s.do(t, s.p.Abilities().Stopper.StopNode(t.Context(), id, 10*time.Second))
	if err := await(t, ended); err != nil {
		t.Errorf("Logs returned %v after the node stopped, want nil", err)
	}
}

// follow starts streaming a node's log and returns once the log contains program.Greeting.
func (s *suite) follow(ctx context.Context, t *testing.T, id string) <-chan error {
	t.Helper()
	log, w := io.Pipe()
	ended := make(chan error, 1)
	go func() { ended <- s.p.Logs(ctx, id, provider.LogOptions{Follow: true}, w) }()
	buf := make([]byte, len(program.Greeting))
	if _, err := io.ReadFull(log, buf); err != nil || !strings.Contains(string(buf), program.Greeting) {
		t.Fatalf("%q, %v", buf, err)
	}
	go func() { _, _ = io.Copy(io.Discard, log) }() // runs until the test binary exits
	return ended
}

// await returns the next error from the channel, or fails the test after a timeout.
func await(t *testing.T, ended <-chan error) error {
	t.Helper()
	select {
	case err := <-ended:
		return err
	case <-time.After(30 * time.Second):
		t.Fatal("timed out waiting for the call to return")
		return nil
	}
}
