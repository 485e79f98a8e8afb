// Package progress shows a run of a suite while it runs: on a terminal the specs
// that run with their age, how many are done and how long the rest will take;
// elsewhere a line every half minute. A failure is told at once in both.
package progress

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/status"
)

// Display shows a run. Close it before anything else is written to its screen.
type Display struct {
	mu     sync.Mutex
	screen status.Screen
	state  *state

	stop func() // ends the refreshing
}

var _ runner.Watch = (*Display)(nil)

// Refresh intervals: on a terminal ages and spinners move, a log is only to be
// alive.
const (
	terminalTick = 200 * time.Millisecond
	plainTick    = 30 * time.Second
)

// maxRunning is the most specs shown at once on a terminal.
const maxRunning = 12

// New starts a display on a screen of its own. seconds is how long specs
// take, by name, as far as is known.
func New(opt status.Options, seconds map[string]float64) *Display {
	d := &Display{screen: status.Screen{Options: opt}, state: newState(seconds)}
	every := plainTick
	if opt.Terminal {
		every = terminalTick
	}
	d.stop = status.Every(every, d.refresh)
	return d
}

// Close ends the display and wipes its live part. Later calls tell nobody.
func (d *Display) Close() {
	d.mu.Lock()
	d.screen.Close()
	d.mu.Unlock()
	d.stop()
}

// Begin tells what is about to run.
func (d *Display) Begin(b runner.Begin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.state.begin(b)
	on := ""
	if b.Cluster != "" {
		on = " on " + b.Cluster
	}
	if b.Round > 0 {
		d.line("running %s again%s, alone", status.Count(len(b.Specs), "failed spec"), on)
	} else {
		d.line("running %s%s, %d at once", status.Count(len(b.Specs), "spec"), on, b.Procs)
	}
}

// Event takes in what a spec did.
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
		d.line("%s %s (%s): passed when it was run again: flaky", d.screen.Paint("~", "33"), sp.name, took)
	case e.State == "skipped":
		d.line("%s %s: skipped: %s", d.screen.Paint("-", "2"), sp.name, firstLine(e.Message))
	}
}

// Incident takes in what went wrong beside specs.
func (d *Display) Incident(cluster, text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if cluster != "" {
		text = cluster + ": " + text
	}
	d.line("%s %s", d.screen.Paint("!", "33"), encode.TerminalLine(text))
}

// Note prints a line that stays, above the live part.
func (d *Display) Note(text string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.line("%s", text)
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	return encode.TerminalLine(line)
}

// refresh is one tick.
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
}

// summary is how far the run is, in a line.
func (d *Display) summary(now time.Time) string {
	c := d.state.counts()
	age := status.Short(now.Sub(d.state.started))
	if !d.state.heard {
		return fmt.Sprintf("e2e %s: %s, none has begun as far as the suite tells", age, status.Count(c.total, "spec"))
	}
	parts := []string{fmt.Sprintf("%d of %d done", c.done, c.total)}
	for _, p := range []struct {
		n            int
		word, colour string
	}{{c.failed, "failed", "31"}, {c.flaky, "flaky", "33"}, {c.skipped, "skipped", "2"}, {c.lost, "lost", "31"}, {c.running, "running", ""}} {
		if p.n > 0 {
			parts = append(parts, d.screen.Paint(fmt.Sprintf("%d %s", p.n, p.word), p.colour))
		}
	}
	if left := d.state.left(now); left > 0 {
		parts = append(parts, "~"+status.Short(left)+" left")
	}
	return "e2e " + age + ": " + strings.Join(parts, ", ")
}

// line prints a line above the live part. d.mu is held.
func (d *Display) line(format string, args ...any) {
	d.screen.Print(fmt.Sprintf(format, args...))
	d.draw()
}

// draw writes the live part. d.mu is held.
func (d *Display) draw() {
	now := time.Now()
	lines := []string{d.screen.Spinner(0) + " " + d.summary(now)}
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
	d.screen.Draw(lines)
}
