package status

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"
)

// Options configures a Screen.
type Options struct {
	Out      io.Writer
	Terminal bool       // redraws progress lines in place; see [Smart]
	Width    func() int // returns the current terminal width; nil means 80
	Color    bool       // enables colors on a terminal
}

// Screen prints permanent lines. On a terminal, it also shows a live area: the lines at the bottom
// that are redrawn in place. A Screen is not safe for concurrent use.
type Screen struct {
	Options

	drawn  int // number of live lines currently on the terminal
	frame  int
	closed bool
}

// frames holds the spinner animation. Braille characters are one column wide on every terminal.
var frames = [...]string{"⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"}

// Next advances the spinners by one frame.
func (s *Screen) Next() { s.frame++ }

// Spinner returns the current spinner frame, offset by i so that different lines show different
// frames.
func (s *Screen) Spinner(i int) string { return frames[(s.frame+i)%len(frames)] }

// Print erases the live area and prints permanent text. Call Draw to restore the live area.
func (s *Screen) Print(text string) {
	s.wipe()
	s.write(strings.TrimRight(text, "\n") + "\n")
}

// Draw replaces the live area with lines, truncated to the terminal width.
func (s *Screen) Draw(lines []string) {
	s.wipe()
	if !s.Terminal || len(lines) == 0 {
		return
	}
	width := 80
	if s.Width != nil {
		width = s.Width()
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(ansi.Truncate(line, width-1, "…") + "\n") // a wrapped line would be only partly erased
	}
	s.write(b.String())
	s.drawn = len(lines)
}

// Close erases the live area and discards all later output.
func (s *Screen) Close() {
	s.wipe()
	s.closed = true
}

// wipe erases the live area.
func (s *Screen) wipe() {
	if s.drawn > 0 {
		s.write(fmt.Sprintf("\x1b[%dA\r\x1b[J", s.drawn))
		s.drawn = 0
	}
}

// Paint colors text. color is an SGR parameter such as "31", or "" for no color.
func (s *Screen) Paint(text, color string) string {
	if s.Color && s.Terminal && color != "" {
		return "\x1b[" + color + "m" + text + "\x1b[0m"
	}
	return text
}

// write ignores errors, because a broken stderr leaves nowhere to report them.
func (s *Screen) write(text string) {
	if !s.closed {
		_, _ = io.WriteString(s.Out, text)
	}
}

// Every calls f at interval d until stop is called. stop waits for a running call to return.
func Every(d time.Duration, f func()) (stop func()) {
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		ticker := time.NewTicker(d)
		defer ticker.Stop()
		for {
			select {
			case <-end:
				return
			case <-ticker.C:
				f()
			}
		}
	}()
	return sync.OnceFunc(func() {
		close(end)
		<-ended
	})
}
