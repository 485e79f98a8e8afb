// Package progress displays the progress of a suite run. On a terminal it shows the running specs
// with their elapsed time, the number of finished specs and the estimated time remaining. Otherwise
// it prints a line every 30 seconds. Failures are printed immediately in both modes.
//
// This package is not an API: it changes without notice.
package progress

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
)

// Display shows the progress of a run. Close it before writing other output to the same screen.
type Display struct {
	mu     sync.Mutex
	screen status.Screen
	state  *state
	// listed is state.lastEnd at the time when the running specs were last listed.
	listed time.Time

	stop func() // stops the refresh loop
}

var _ runner.Watch = (*Display)(nil)

// Refresh intervals. A terminal refreshes often to animate timers and spinners. A log needs only an
// occasional status line.
const (
	terminalTick = 200 * time.Millisecond
	plainTick    = 30 * time.Second
)

// maxRunning is the maximum number of running specs shown.
const maxRunning = 12

// stalledAfter is the time without a result after which a log lists the running specs.
const stalledAfter = time.Minute

// New starts a display. seconds maps spec names to their expected durations, where known.
func New(opt status.Options, seconds map[string]float64) *Display {
	d := &Display{screen: status.Screen{Options: opt}, state: newState(seconds)}
	every := plainTick
	if opt.Terminal {
		every = terminalTick
	}
	d.stop = status.Every(every, d.refresh)
	return d
}

// Close stops the display and erases the status lines. Later calls to other methods print nothing.
func (d *Display) Close() {
	d.mu.Lock()
	d.screen.Close()
	d.mu.Unlock()
	d.stop()
}

// Begin announces the specs that are about to run.
func (d *Display) Begin(b runner.Begin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.begin(b)
	on := ""
	if b.Cluster != "" {
		on = " on " + b.Cluster
	}
	others := len(b.Specs) - len(b.Long)
	if len(b.Long) > 0 {
		d.line("starting %s%s first", status.Count(len(b.Long), "long spec"), on)
	}
	switch {
	case b.Round > 0:
		d.line("rerunning %s%s, one at a time", status.Count(others, "failed spec"), on)
	case others > 0:
		d.line("running %s%s, %d at a time", status.Count(others, "spec"), on, b.Procs)
	}
}

// Event records a spec event and prints failed, flaky and skipped specs.
func (d *Display) Event(cluster string, e event.Event) {
	d.mu.Lock()
	defer d.mu.Unlock()
	sp := d.state.event(cluster, e)
	if e.Kind != event.End {
		return
	}
	took := status.Short(time.Duration(e.Seconds * float64(time.Second)))
	switch {
	case runner.Failed(e.State):
		d.line("%s %s (%s, %s): %s", d.screen.Paint("✗", "31"), sp.name, e.State, took, firstLine(e.Message))
	case sp.failed && e.State == "passed":
		d.line("%s %s (%s): flaky, passed on rerun", d.screen.Paint("~", "33"), sp.name, took)
	case e.State == report.AttemptNotRun:
		d.line("%s %s: not run: %s", d.screen.Paint("?", "33"), sp.name, firstLine(e.Message))
	case e.State == "skipped":
		d.line("%s %s: skipped: %s", d.screen.Paint("-", "2"), sp.name, firstLine(e.Message))
	}
}

// Incident prints a problem that occurred outside the specs.
func (d *Display) Incident(cluster, text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if cluster != "" {
		text = cluster + ": " + text
	}
	d.line("%s %s", d.screen.Paint("!", "33"), encode.TerminalLine(text))
}

// Note prints a permanent line above the status lines that are redrawn.
func (d *Display) Note(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.line("%s", text)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return encode.TerminalLine(line)
}

// refresh redraws the status lines on a terminal. For other output, it prints one summary line.
func (d *Display) refresh() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.state.specs) == 0 {
		return
	}
	d.screen.Next()
	if d.screen.Terminal {
		d.draw()
		return
	}
	now := time.Now()
	text := "· " + d.summary(now)
	if running := d.state.running(); len(running) > 0 {
		text += "; longest: " + running[0].name + " (" + status.Short(now.Sub(running[0].since)) + ")"
	}
	d.screen.Print(text)
	d.listIfStalled(now)
}

// listIfStalled names the specs that the run waits for, once for each time that it stalls.
func (d *Display) listIfStalled(now time.Time) {
	running := d.state.running()
	if now.Sub(d.state.lastEnd) < stalledAfter || d.listed.Equal(d.state.lastEnd) || len(running) < 2 {
		return
	}
	d.listed = d.state.lastEnd
	d.screen.Print("· waiting for:\n" + strings.Join(d.runningLines(now), "\n"))
}

// summary returns a one-line progress summary.
func (d *Display) summary(now time.Time) string {
	c := d.state.counts()
	age := status.Short(now.Sub(d.state.started))
	if !d.state.hasEvents {
		return fmt.Sprintf("e2e %s: %s, no progress reported yet", age, status.Count(c.total, "spec"))
	}
	parts := []string{fmt.Sprintf("%d of %d done", c.done, c.total)}
	for _, p := range []struct {
		n           int
		word, color string
	}{
		{c.failed, "failed", "31"},
		{c.flaky, "flaky", "33"},
		{c.skipped, "skipped", "2"},
		{c.notRun, "not run", "33"},
		{c.lost, "lost", "31"},
		{c.running, "running", ""},
	} {
		if p.n > 0 {
			parts = append(parts, d.screen.Paint(fmt.Sprintf("%d %s", p.n, p.word), p.color))
		}
	}
	if left := d.state.left(now); left > 0 {
		parts = append(parts, "~"+status.Short(left)+" left")
	}
	return "e2e " + age + ": " + strings.Join(parts, ", ")
}

// line prints a permanent line above the status lines. The caller must hold d.mu.
func (d *Display) line(format string, args ...any) {
	d.screen.Print(fmt.Sprintf(format, args...))
	d.draw()
}

// draw redraws the status lines. The caller must hold d.mu.
func (d *Display) draw() {
	now := time.Now()
	d.screen.Draw(append([]string{d.screen.Spinner(0) + " " + d.summary(now)}, d.runningLines(now)...))
}

// runningLines lists the running specs with their durations.
func (d *Display) runningLines(now time.Time) []string {
	var lines []string
	running := d.state.running()
	for i, sp := range running {
		if i == maxRunning {
			lines = append(lines, fmt.Sprintf("  and %d more", len(running)-maxRunning))
			break
		}
		age := fmt.Sprintf("  %6s  ", status.Short(now.Sub(sp.since)))
		if sp.phase == failing {
			age += d.screen.Paint("failed, collecting evidence: ", "31")
		}
		lines = append(lines, age+sp.name)
	}
	return lines
}
