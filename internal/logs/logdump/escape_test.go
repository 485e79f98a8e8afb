package logdump

import (
	"strings"
	"testing"
)

func TestCausesEscapePodOutput(t *testing.T) {
	s := Summary{Causes: []Cause{{Text: "pod a crashes", Line: "\x1b]0;title\aboom"}}}
	if got := s.CausesText(); !strings.Contains(got, `\x1b]0;title\aboom`) {
		t.Errorf("%q", got)
	}
}
