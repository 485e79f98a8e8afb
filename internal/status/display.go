package status

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/encode"
)

// Display is the Reporter for people. Close it before anything else is written
// to its screen.
type Display struct {
	mu     sync.Mutex
	screen Screen
	active []*step // in order of start, parents before their parts

	stop func() // ends the refreshing
}

var _ Reporter = (*Display)(nil)

// Refresh intervals: a spinner must look alive, a log only be alive.
const (
	terminalTick = 100 * time.Millisecond
	plainTick    = time.Second
)

// New starts a display on a screen of its own.
func New(opt Options) *Display {
	d := &Display{screen: Screen{Options: opt}}
	every := plainTick
	if opt.Terminal {
		every = terminalTick
	}
	d.stop = Every(every, d.refresh)
	return d
}

// Close ends the display and wipes its live part. Later calls tell nobody.
func (d *Display) Close() {
	d.mu.Lock()
	d.screen.Close()
	d.mu.Unlock()
	d.stop()
}

// Start begins a step.
func (d *Display) Start(name string, estimate time.Duration) func(error) {
	return d.Step(name, estimate).End
}

// Step begins a step.
func (d *Display) Step(name string, estimate time.Duration) Step {
	return d.begin(nil, name, estimate)
}

// Note prints a line that stays.
func (d *Display) Note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.line(encode.Terminal(fmt.Sprintf(format, args...)))
}

// line prints whole lines above the live part. d.mu is held.
func (d *Display) line(text string) {
	d.screen.Print(text)
	d.draw()
}

// refresh is one tick: a new frame on a terminal, signs of life elsewhere.
func (d *Display) refresh() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.screen.Next()
	if d.screen.Terminal {
		d.draw()
		return
	}
	now := time.Now()
	for _, s := range d.active {
		if now.Before(s.nextSign) || s.parts > 0 {
			continue
		}
		s.nextSign = now.Add(signEvery)
		d.screen.Print("· " + s.title + ": " + s.state(now))
	}
}

// Logger writes log records of a level or above as plain lines above the live part.
func (d *Display) Logger(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(lineWriter{d}, &slog.HandlerOptions{Level: level, ReplaceAttr: dropTime}))
}

// dropTime leaves out the time of day: steps carry the times that matter.
func dropTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// lineWriter prints each write, which a slog handler makes one record, as a line.
type lineWriter struct{ d *Display }

func (w lineWriter) Write(p []byte) (int, error) {
	w.d.Note("%s", p)
	return len(p), nil
}
