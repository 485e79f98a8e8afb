package status

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

// maxLive is the maximum number of steps shown at once on a terminal.
const maxLive = 8

// Smart reports whether w is a terminal that supports the live display. lookupEnv is usually
// os.LookupEnv.
func Smart(w any, lookupEnv func(string) (string, bool)) bool {
	f, ok := w.(*os.File)
	if !ok || !term.IsTerminal(int(f.Fd())) {
		return false
	}
	name, _ := lookupEnv("TERM")
	return name != "" && name != "dumb"
}

// draw redraws the live area. The caller must hold d.mu.
func (d *Display) draw() {
	now := time.Now()
	var lines []string
	for i, s := range d.active {
		if i == maxLive {
			lines = append(lines, fmt.Sprintf("  and %d more", len(d.active)-maxLive))
			break
		}
		lines = append(lines, strings.Repeat("  ", s.depth)+d.screen.Spinner(i)+" "+s.name+" ("+s.state(now)+")")
	}
	d.screen.Draw(lines)
}

// mark returns the one-column symbol for a step's result.
func (d *Display) mark(err error) string {
	mark, color := "✓", "32"
	switch {
	case errors.Is(err, ErrSkipped):
		mark, color = "-", "2"
	case err != nil:
		mark, color = "✗", "31"
	}
	return d.screen.Paint(mark, color)
}
