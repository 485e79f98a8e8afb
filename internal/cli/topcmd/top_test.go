package topcmd

import (
	"bytes"
	"strings"
	"testing"
)

// TestFrameOverwritesPreviousFrame checks that each frame is drawn with a single write and without
// clearing the screen, which would cause flicker.
func TestFrameOverwritesPreviousFrame(t *testing.T) {
	var out writes
	p := &fullScreen{out: &out}
	p.draw([]string{strings.Repeat("long ", 40), "two"})
	p.draw([]string{"short"})
	p.close()
	if len(out) != 3 {
		t.Fatalf("%d writes: %q", len(out), out)
	}
	first, second := out[0], out[1]
	if !strings.HasPrefix(first, enterScreen+"\x1b[H") || strings.HasPrefix(second, enterScreen) || out[2] != leaveScreen {
		t.Errorf("%q", out)
	}
	if line, _, _ := strings.Cut(strings.TrimPrefix(first, enterScreen+"\x1b[H"), "\x1b[K"); len([]rune(line)) != 80 {
		t.Errorf("a line of %d columns: %q", len([]rune(line)), line)
	}
	if second != "\x1b[Hshort\x1b[K\x1b[J" {
		t.Errorf("%q", second)
	}
	if strings.Contains(first, "\x1b[2J") || strings.Index(first, "\x1b[J") != len(first)-len("\x1b[J") {
		t.Errorf("the frame clears the screen before drawing: %q", first)
	}
}

func TestFrameFitsTerminalHeight(t *testing.T) {
	var out writes
	(&fullScreen{out: &out}).draw(strings.Split(strings.Repeat("x\n", 100), "\n"))
	if n := strings.Count(out[0], "\r\n"); n != 23 {
		t.Errorf("%d line feeds", n)
	}
}

// writes is an io.Writer that records each write separately.
type writes []string

func (w *writes) Write(p []byte) (int, error) {
	*w = append(*w, string(bytes.Clone(p)))
	return len(p), nil
}
