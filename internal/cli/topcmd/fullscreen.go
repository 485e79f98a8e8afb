package topcmd

import (
	"io"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// fullScreen draws on the terminal's alternate screen. Closing it restores the previous contents.
type fullScreen struct {
	out  io.Writer
	open bool
}

// These escape sequences enter and leave the alternate screen, and hide and show the cursor.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// draw displays lines, truncated to the terminal size. To avoid flicker, it overwrites the previous
// frame in a single write instead of clearing the screen first.
func (p *fullScreen) draw(lines []string) {
	columns, rows := command.TerminalSize(p.out)
	var text strings.Builder
	if !p.open {
		text.WriteString(enterScreen)
		p.open = true
	}
	text.WriteString("\x1b[H")
	for i, line := range lines[:min(len(lines), rows)] {
		if i > 0 {
			text.WriteString("\r\n")
		}
		text.WriteString(ansi.Truncate(line, columns, "…") + "\x1b[K")
	}
	text.WriteString("\x1b[J")
	_, _ = io.WriteString(p.out, text.String()) // a write error cannot be shown on a broken terminal
}

func (p *fullScreen) close() {
	if p.open {
		_, _ = io.WriteString(p.out, leaveScreen)
	}
}
