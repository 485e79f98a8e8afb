package failure

import (
	"strings"
	"testing"
)

func TestPrintEscapesControlCharacters(t *testing.T) {
	var out strings.Builder
	Print(&out, New("a\x1b[2J", Output("b\x1b[2J"), Hint("c\x1b[2J")))
	if got := out.String(); strings.Count(got, `\x1b[2J`) != 3 {
		t.Errorf("%q", got)
	}
}
