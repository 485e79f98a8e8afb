package status

import (
	"strings"
	"testing"
)

func TestTextCannotControlTheTerminal(t *testing.T) {
	const text = "\x1b]0;title\a\x1b[2J"
	var out strings.Builder
	d := New(Options{Out: &out, Terminal: true})
	step := d.Step(text, 0)
	step.Detail(text)
	d.Note("%s", text)
	step.End(Skip(text))
	d.Close()
	if got := out.String(); strings.Contains(got, "\x1b]") || strings.Contains(got, "\x1b[2J") || !strings.Contains(got, `\x1b]0;title\a`) {
		t.Errorf("%q", got)
	}
}
