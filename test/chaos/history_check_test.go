package chaos_test

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Verdict reports whether a history is linearizable.
type Verdict struct {
	// Right is true if the history is linearizable. Undecided is true if the check timed out.
	Right, Undecided bool
	// Wrong describes the violations.
	Wrong []string

	info porcupine.LinearizationInfo
}

// Check checks a history for linearizability within a time limit.
func Check(ops []Op, within time.Duration) Verdict {
	result, info := porcupine.CheckOperationsVerbose(model, operations(settle(ops)), within)
	v := Verdict{Right: result == porcupine.Ok, Undecided: result == porcupine.Unknown, info: info}
	if !v.Right && !v.Undecided {
		v.Wrong = explain(ops)
	}
	return v
}

// Visualize writes the history as HTML, with the longest linearizable sequences.
func (v Verdict) Visualize(out io.Writer) error {
	return porcupine.Visualize(model, v.info, out)
}

// settle keeps only the operations that are known to have taken effect.
//
// An unanswered write took effect if its value was seen, and it did so before the first operation
// that saw it returned. Otherwise it can be dropped: every write names the value it replaces, so no
// later write depends on it. The check then has nothing to guess, and is fast.
func settle(ops []Op) []Op {
	seen := sightings(ops)
	var kept []Op
	for _, op := range ops {
		switch op.Outcome {
		case Answered:
		case Unknown:
			at, ok := seen[of{op.Key, op.Value}]
			if !op.Write || !ok {
				continue
			}
			op.Return = max(op.Call, at)
		default:
			continue
		}
		kept = append(kept, op)
	}
	return kept
}

// The "of" type identifies one value of one key.
type of struct{ key, value string }

// sightings returns when a successful operation first observed each value.
func sightings(ops []Op) map[of]time.Duration {
	seen := map[of]time.Duration{}
	for _, op := range ops {
		value := of{op.Key, op.Value}
		if op.Write {
			value.value = op.From
		}
		if at, ok := seen[value]; op.Outcome == Answered && (!ok || op.Return < at) {
			seen[value] = op.Return
		}
	}
	return seen
}

func operations(ops []Op) []porcupine.Operation {
	var out []porcupine.Operation
	for _, op := range ops {
		out = append(out, porcupine.Operation{
			ClientId: op.Client, Input: op, Call: int64(op.Call), Output: op.Outcome, Return: int64(op.Return),
		})
	}
	return out
}

// model is one compare-and-swap register per key. Its state is the register's value.
var model = porcupine.Model{
	Partition: byKey,
	Init:      func() any { return Initial },
	Step: func(state, input, _ any) (bool, any) {
		op := input.(Op)
		if op.Write {
			return state == op.From, op.Value
		}
		return state == op.Value, state
	},
	DescribeOperation: func(input, _ any) string { return describe(input.(Op)) },
	DescribeState:     func(state any) string { return state.(string) },
}

func byKey(history []porcupine.Operation) [][]porcupine.Operation {
	keys := map[string][]porcupine.Operation{}
	for _, o := range history {
		key := o.Input.(Op).Key
		keys[key] = append(keys[key], o)
	}
	var out [][]porcupine.Operation
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		out = append(out, keys[key])
	}
	return out
}

func describe(op Op) string {
	if !op.Write {
		return fmt.Sprintf("%s: read %s via %s", op.Key, op.Value, op.Via)
	}
	return fmt.Sprintf("%s: write %s for %s via %s, %s", op.Key, op.Value, op.From, op.Via, op.Outcome)
}
