package command

import (
	"bytes"
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestInterruptionIsToldByTheDisplay checks that interrupt messages go through the active display,
// which would otherwise overwrite them.
func TestInterruptionIsToldByTheDisplay(t *testing.T) {
	var plain bytes.Buffer
	l := &lastCall{}
	ctx := context.WithValue(t.Context(), lastCallKey{}, l)
	var told []string
	say := func(who string) func(string) { return func(text string) { told = append(told, who+": "+text) } }
	outer := sayThrough(ctx, say("steps"))
	inner := sayThrough(ctx, say("specs"))
	l.tell(&plain, "one")
	inner()
	l.tell(&plain, "two")
	outer()
	l.tell(&plain, "three")
	if diff := cmp.Diff([]string{"specs: one", "steps: two"}, told); diff != "" || plain.String() != "\nthree\n" {
		t.Errorf("told %q, and %q", told, plain.String())
	}
}
