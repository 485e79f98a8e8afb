package status

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Display is a Reporter that prints human-readable progress. Close it before writing anything else
// to its output.
type Display struct {
	mu     sync.Mutex
	screen Screen
	active []*step // in start order, each parent before its substeps

	stop func() // stops the refresh ticker
}

var _ Reporter = (*Display)(nil)

// These are the display's refresh intervals. A spinner needs more updates than plain output.
const (
	terminalTick = 100 * time.Millisecond
	plainTick    = time.Second
)

// New creates a Display and starts refreshing it.
func New(opt Options) *Display {
	d := &Display{screen: Screen{Options: opt}}
	every := plainTick
	if opt.Terminal {
		every = terminalTick
	}
	d.stop = Every(every, d.refresh)
	return d
}

// Close stops the display and erases the lines of running steps. Nothing is printed afterwards.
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

// Note prints a message that stays on screen, unlike a progress line.
func (d *Display) Note(format string, args ...any) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.line(encode.Terminal(fmt.Sprintf(format, args...)))
}

// line prints text above the progress lines. The caller must hold d.mu.
func (d *Display) line(text string) {
	d.screen.Print(text)
	d.draw()
}

// refresh draws the next frame on a terminal. Without a terminal, it prints an occasional progress
// line for each long-running step.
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
		if now.Before(s.nextHeartbeat) || s.parts > 0 {
			continue
		}
		s.nextHeartbeat = now.Add(heartbeatEvery)
		d.screen.Print("· " + s.title + ": " + s.state(now))
	}
}

// Logger returns a logger that prints records at or above level as plain lines above the live area.
func (d *Display) Logger(level slog.Level) *slog.Logger {
	return slog.New(slog.NewTextHandler(lineWriter{d}, &slog.HandlerOptions{Level: level, ReplaceAttr: dropTime}))
}

// dropTime removes the timestamp from log records, because steps show their own durations.
func dropTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// lineWriter prints each write as a line. A slog handler writes one record at a time.
type lineWriter struct{ d *Display }

func (w lineWriter) Write(p []byte) (int, error) {
	w.d.Note("%s", p)
	return len(p), nil
}
