package command

import (
	"bytes"
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestInterruptUsesDisplay checks that interrupt messages go through the active display,
// which would otherwise overwrite them.
func TestInterruptUsesDisplay(t *testing.T) {
	var plain bytes.Buffer
	l := &interruptState{}
	ctx := context.WithValue(t.Context(), interruptKey{}, l)
	var messages []string
	say := func(display string) func(string) {
		return func(text string) { messages = append(messages, display+": "+text) }
	}
	outer := sayThrough(ctx, say("steps"))
	inner := sayThrough(ctx, say("specs"))
	l.print(&plain, "one")
	inner()
	l.print(&plain, "two")
	outer()
	l.print(&plain, "three")
	if diff := cmp.Diff([]string{"specs: one", "steps: two"}, messages); diff != "" || plain.String() != "\nthree\n" {
		t.Errorf("displays got %q, stderr got %q", messages, plain.String())
	}
}
