package e2erun

import (
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/status"
)

// stepDisplay displays one of several concurrent runs as a single progress step.
type stepDisplay struct {
	step status.Step
	name string

	mu          sync.Mutex
	done, total int64
}

func (s *stepDisplay) Begin(b runner.Begin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.total += int64(len(b.Specs))
	s.step.Progress(s.done, s.total)
}

func (s *stepDisplay) Event(_ string, e event.Event) {
	if e.Kind != event.End {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done++
	s.step.Progress(s.done, s.total)
	if runner.Failed(e.State) {
		s.step.Note("%s: ✗ %s (%s)", s.name, e.Spec, e.State)
	}
}

func (s *stepDisplay) Incident(_, text string) { s.step.Note("%s: %s", s.name, text) }

// Close does nothing: the step ends with the run.
func (s *stepDisplay) Close() {}
