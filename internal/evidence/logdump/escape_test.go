package logdump

import (
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

func TestCausesEscapePodOutput(t *testing.T) {
	s := Summary{Causes: []diagnose.Cause{{Text: "pod a crashes", Line: "\x1b]0;title\aboom"}}}
	if got := s.CausesText(); !strings.Contains(got, `\x1b]0;title\aboom`) {
		t.Errorf("%q", got)
	}
}
