package status

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Without a terminal, a long step prints periodic heartbeat lines. These constants are the delay
// before the first line and the interval between lines.
const (
	firstHeartbeat = 15 * time.Second
	heartbeatEvery = 30 * time.Second
)

// ErrSkipped marks a step as skipped rather than failed. Use Skip to wrap it with a reason.
var ErrSkipped = errors.New("skipped")

// Skip returns an error that marks a step as skipped. Pass the error to Step.End.
func Skip(reason string) error { return fmt.Errorf("%w: %s", ErrSkipped, reason) }

// step implements Step for a Display. Its fields are guarded by d.mu.
type step struct {
	d             *Display
	parent        *step
	depth         int // 0 for a top-level step
	name          string
	title         string // name, prefixed with the names of the parents
	began         time.Time
	estimate      time.Duration
	nextHeartbeat time.Time
	detail        string
	done          int64
	total         int64
	parts         int // number of running substeps
	ended         bool
}

var _ Step = (*step)(nil)

func (d *Display) begin(parent *step, name string, estimate time.Duration) *step {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	name = encode.TerminalLine(name)
	s := &step{d: d, parent: parent, name: name, title: name, began: now, estimate: estimate, nextHeartbeat: now.Add(firstHeartbeat)}
	at := len(d.active)
	if parent != nil {
		parent.parts++
		s.depth, s.title = parent.depth+1, parent.title+": "+name
		// Insert the step after its parent's existing substeps.
		at = slices.Index(d.active, parent) + 1
		for at < len(d.active) && d.active[at].depth > parent.depth {
			at++
		}
	}
	d.active = slices.Insert(d.active, at, s)
	d.draw()
	return s
}

func (s *step) Start(name string, estimate time.Duration) func(error) {
	return s.Step(name, estimate).End
}

func (s *step) Step(name string, estimate time.Duration) Step { return s.d.begin(s, name, estimate) }

func (s *step) Note(format string, args ...any) { s.d.Note(format, args...) }

func (s *step) Progress(done, total int64) {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	s.done, s.total = done, total
}

func (s *step) Detail(text string) {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	s.detail = encode.TerminalLine(text)
}

func (s *step) End(err error) {
	d := s.d
	d.mu.Lock()
	defer d.mu.Unlock()
	if s.ended {
		return
	}
	s.ended = true
	if s.parent != nil {
		s.parent.parts--
	}
	d.active = slices.DeleteFunc(d.active, func(other *step) bool { return other == s })
	d.line(d.mark(err) + " " + s.title + " (" + Short(time.Since(s.began)) + suffix(err) + ")")
}

// suffix returns the reason why a step was skipped. A failed step gets no suffix, because its error
// is printed on exit.
func suffix(err error) string {
	if errors.Is(err, ErrSkipped) {
		return ", " + encode.TerminalLine(err.Error())
	}
	return ""
}

// state formats the step's elapsed time, progress, remaining time and detail.
func (s *step) state(now time.Time) string {
	text := Short(now.Sub(s.began))
	if s.total > 0 {
		text += fmt.Sprintf(", %d%%", min(100, 100*s.done/s.total))
	}
	if left, ok := s.left(now); ok {
		text += ", ~" + Short(left) + " left"
	}
	if s.detail != "" {
		text += ", " + s.detail
	}
	return text
}

// left estimates the remaining time. It uses the initial estimate until the step is 10% complete,
// and the measured progress after that.
func (s *step) left(now time.Time) (time.Duration, bool) {
	took := now.Sub(s.began)
	if s.total > 0 && s.done >= s.total/10 && s.done > 0 {
		if s.done >= s.total {
			return 0, false
		}
		return time.Duration(float64(took) * float64(s.total-s.done) / float64(s.done)), true
	}
	if left := s.estimate - took; left > 0 {
		return left, true
	}
	return 0, false
}
