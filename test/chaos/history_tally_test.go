package chaos_test

import (
	"cmp"
	"slices"
	"time"
)

// Tally counts operations by outcome.
type Tally struct {
	Ops       int `json:"ops"`
	Conflicts int `json:"conflicts"`
	Failed    int `json:"failed"`
	Unknown   int `json:"unknown"`
	// Writes is the number of acknowledged writes.
	Writes int `json:"writes"`
	// Gap is the longest time that any one client went without an acknowledged write.
	Gap time.Duration `json:"gap"`
}

// Window is a time range in a history. Its end is inclusive.
type Window struct{ From, To time.Duration }

// Within returns the operations that began in a window.
func Within(ops []Op, w Window) []Op {
	return filter(ops, func(op Op) bool { return op.Call >= w.From && op.Call <= w.To })
}

// Via returns the operations that used a route.
func Via(ops []Op, way string) []Op {
	return filter(ops, func(op Op) bool { return op.Via == way })
}

func filter(ops []Op, keep func(Op) bool) []Op {
	var out []Op
	for _, op := range ops {
		if keep(op) {
			out = append(out, op)
		}
	}
	return out
}

// Count tallies the operations that began in a window.
func Count(ops []Op, w Window) Tally {
	var t Tally
	clients := map[int][]Op{}
	for _, op := range Within(ops, w) {
		t.Ops++
		clients[op.Client] = append(clients[op.Client], op)
		switch op.Outcome {
		case Conflict:
			t.Conflicts++
		case Failed:
			t.Failed++
		case Unknown:
			t.Unknown++
		case Answered:
			if op.Write {
				t.Writes++
			}
		}
	}
	for _, list := range clients {
		t.Gap = max(t.Gap, gapOf(list, w))
	}
	return t
}

// gapOf is the longest time in a window without an acknowledged write.
func gapOf(ops []Op, w Window) time.Duration {
	slices.SortFunc(ops, func(a, b Op) int { return cmp.Compare(a.Return, b.Return) })
	last, longest := w.From, time.Duration(0)
	for _, op := range ops {
		if op.Write && op.Outcome == Answered {
			longest = max(longest, op.Return-last)
			last = op.Return
		}
	}
	return max(longest, w.To-last)
}

// FirstFailure returns when the first operation failed after the given time.
func FirstFailure(ops []Op, since time.Duration) (time.Duration, bool) {
	return first(ops, func(op Op) bool { return (op.Outcome == Failed || op.Outcome == Unknown) && op.Return >= since })
}

// FirstWrite returns the time of the first acknowledgment among the writes that began after the
// given time.
func FirstWrite(ops []Op, since time.Duration) (time.Duration, bool) {
	return first(ops, func(op Op) bool { return op.Write && op.Outcome == Answered && op.Call >= since })
}

// first returns the earliest return time of the matching operations, if any.
func first(ops []Op, of func(Op) bool) (time.Duration, bool) {
	found := filter(ops, of)
	if len(found) == 0 {
		return 0, false
	}
	return slices.MinFunc(found, func(a, b Op) int { return cmp.Compare(a.Return, b.Return) }).Return, true
}
