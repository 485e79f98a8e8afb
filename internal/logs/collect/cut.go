package collect

import (
	"bytes"
	"slices"
)

// Part selects which end of oversized content to keep.
type Part bool

// Head keeps the beginning, and Tail the end.
const (
	Head Part = false
	Tail Part = true
)

// Markers that replace truncated content.
const (
	restLeftOut   = "(output was truncated)\n"
	beforeLeftOut = "(earlier output was truncated)\n"
)

// Cut truncates data to the given size in bytes, including a truncation marker. It keeps the given
// end and cuts at a line boundary if possible.
func Cut(data []byte, most int, keep Part) []byte {
	if len(data) <= most {
		return data
	}
	note := []byte(restLeftOut)
	if keep == Tail {
		note = []byte(beforeLeftOut)
	}
	most -= len(note)
	if most <= 0 {
		return nil
	}
	if keep == Tail {
		kept := data[len(data)-most:]
		if _, lines, ok := bytes.Cut(kept, []byte("\n")); ok && len(lines) > 0 {
			kept = lines
		}
		return slices.Concat(note, kept)
	}
	kept := data[:most]
	if i := bytes.LastIndexByte(kept, '\n'); i > 0 {
		kept = kept[:i+1]
	}
	return slices.Concat(kept, note)
}

// wholeKey exceeds the size of any private key.
const wholeKey = 16 << 10

// End is a writer that keeps the last Most bytes, plus a margin so that a secret that spans the cut
// can still be redacted.
type End struct {
	Most int
	kept []byte
}

func (e *End) Write(p []byte) (int, error) {
	e.kept = append(e.kept, p...)
	// Let the buffer grow to twice the size, so that not every write has to shift it.
	if least := e.Most + wholeKey; len(e.kept) > 2*least {
		e.kept = append(e.kept[:0], e.kept[len(e.kept)-least:]...)
	}
	return len(p), nil
}

// Bytes returns the retained bytes. They are valid until the next Write.
func (e *End) Bytes() []byte { return e.kept }
