package cache

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := Turns{Dir: t.TempDir(), Of: "one engine", AtOnce: 2, Patience: time.Minute}
		take := func(turns Turns, want bool, when string) func() {
			t.Helper()
			end := turns.Take()
			if got := end != nil; got != want {
				t.Fatalf("%s: got a turn: %v", when, got)
			}
			return end
		}
		first := take(turns, true, "first")
		defer take(turns, true, "second")()
		take(turns, false, "all are taken")

		others := turns
		others.Of = "another engine"
		take(others, true, "of something else")()

		<-time.After(59 * time.Second)
		first()
		defer take(turns, true, "one has ended")()
		<-time.After(59 * time.Second)
		take(turns, false, "the last one is young")
		<-time.After(time.Second)
		take(turns, true, "all hang")()
	})
}

func TestTurnsWithoutACacheDoNotBlock(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	turns := Turns{Dir: file, AtOnce: 1, Patience: time.Minute}
	for range 2 {
		if turns.Take() == nil {
			t.Error("no turn")
		}
	}
}
