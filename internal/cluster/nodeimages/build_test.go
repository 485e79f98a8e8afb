package nodeimages

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/provider"
)

func TestIsDiskFull(t *testing.T) {
	output := syscall.ENOSPC.Error()
	for name, tt := range map[string]struct {
		err  error
		want bool
	}{
		"none":                    {nil, false},
		"another":                 {errors.New("broken"), false},
		"a file":                  {fmt.Errorf("writing: %w", &os.PathError{Op: "write", Path: "/a", Err: syscall.ENOSPC}), true},
		"apt":                     {errors.New("E: Write error - write (28: No space left on device)"), true},
		"a tool's output":         {fmt.Errorf("go build: %w", failure.New("exit status 1", failure.Output("link: "+output))), true},
		"the engine's":            {fmt.Errorf("loading: %w: write /a: %s", provider.ErrNoSpace, output), false},
		"in a throw-away machine": {&provider.ExecError{Output: output}, false},
	} {
		if got := isDiskFull(tt.err); got != tt.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

type quietStep = status.Step

// shownStep is a fake status.Step that records the details and progress reported to it.
type shownStep struct {
	quietStep
	details []string
	done    int64
}

func (s *shownStep) Detail(text string)     { s.details = append(s.details, text) }
func (s *shownStep) Progress(done, _ int64) { s.done = done }

func TestABuildIsOneLine(t *testing.T) {
	shown := &shownStep{quietStep: status.Discard}
	line := &buildLine{step: shown}
	first, second := line.Start("compiling kubernetes", 0), line.Start("packing runc", 0)
	first(nil)
	line.Progress(3, 4)
	second(nil)
	want := []string{"compiling kubernetes", "compiling kubernetes, packing runc", "packing runc", ""}
	if !slices.Equal(shown.details, want) || shown.done != 3 {
		t.Errorf("told %q and %d done", shown.details, shown.done)
	}
}
