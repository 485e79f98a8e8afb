package kindcmd

import (
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestHintsNameOnlyTheCommandsFlags(t *testing.T) {
	tests := []struct {
		name, flag, hint string
		isShown          bool
	}{
		{name: "its own flag", flag: "retain", hint: "use --retain to keep the nodes", isShown: true},
		{name: "a flag of kluster", flag: "timeout", hint: "use --timeout to allow more time"},
		{name: "a command of kluster", hint: "run: kluster build node-image --runtime cri-o", isShown: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var out strings.Builder

			printError(&out, newCreateCmd(&app{}), failure.New("it failed", failure.FlagHint(tt.flag, "%s", tt.hint)))

			if got := strings.Contains(out.String(), tt.hint); got != tt.isShown {
				t.Errorf("got %q; want the hint shown: %v", out.String(), tt.isShown)
			}
		})
	}
}
