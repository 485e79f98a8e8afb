package providertest

import (
	"testing"
	"time"

	"github.com/kluster-project/kluster/provider"
)

// TestUse checks that a node reports resource usage only while it is running.
func (s *suite) TestUse(t *testing.T) {
	node := s.create(t, s.spec("a"))
	s.wantIdle(t, node.ID)
	s.do(t, s.p.StartNode(t.Context(), node.ID))
	s.waitForGreetings(t, node.ID, 1)
	first, err := s.p.Abilities().Meter.Use(t.Context(), node.ID)
	s.do(t, err)
	if first.Memory <= 0 || first.MemoryLimit < first.Memory || first.CPU < 0 || time.Since(first.At).Abs() > time.Minute {
		t.Errorf("implausible usage for a running node: %+v", first)
	}
	second, err := s.p.Abilities().Meter.Use(t.Context(), node.ID)
	if err != nil || second.CPU < first.CPU || second.At.Before(first.At) {
		t.Errorf("usage must not go backwards: got %+v, then %+v, error %v", first, second, err)
	}
	s.do(t, s.p.Abilities().Stopper.StopNode(t.Context(), node.ID, 10*time.Second))
	s.wantIdle(t, node.ID)
	_, err = s.p.Abilities().Meter.Use(t.Context(), s.prefix+"none")
	wantIs(t, err, provider.ErrNotFound)
}

func (s *suite) wantIdle(t *testing.T, id string) {
	t.Helper()
	if use, err := s.p.Abilities().Meter.Use(t.Context(), id); use != (provider.Use{}) || err != nil {
		t.Errorf("Use = %+v, %v for a node that is not running, want zero usage", use, err)
	}
}
