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
	tailTruncated = "(output was truncated)\n"
	headTruncated = "(earlier output was truncated)\n"
)

// Cut truncates data to at most limit bytes, including a truncation marker. The keep argument
// selects the head or the tail. The cut is made at a line boundary if possible.
func Cut(data []byte, limit int, keep Part) []byte {
	if len(data) <= limit {
		return data
	}
	note := []byte(tailTruncated)
	if keep == Tail {
		note = []byte(headTruncated)
	}
	limit -= len(note)
	if limit <= 0 {
		return nil
	}
	if keep == Tail {
		kept := data[len(data)-limit:]
		if _, lines, ok := bytes.Cut(kept, []byte("\n")); ok && len(lines) > 0 {
			kept = lines
		}
		return slices.Concat(note, kept)
	}
	kept := data[:limit]
	if i := bytes.LastIndexByte(kept, '\n'); i > 0 {
		kept = kept[:i+1]
	}
	return slices.Concat(kept, note)
}

// maxKeySize is an upper bound on the size of a private key.
const maxKeySize = 16 << 10

// End is a writer that keeps only the tail of its input. The Most field sets the size in bytes. End
// keeps a little extra, so that a secret that spans the cutoff can still be redacted.
type End struct {
	Most int
	kept []byte
}

func (e *End) Write(p []byte) (int, error) {
	e.kept = append(e.kept, p...)
	// Let the buffer grow to twice the needed size, so that the data is not shifted on every write.
	if keep := e.Most + maxKeySize; len(e.kept) > 2*keep {
		e.kept = append(e.kept[:0], e.kept[len(e.kept)-keep:]...)
	}
	return len(p), nil
}

// Reset drops the input so far.
func (e *End) Reset() { e.kept = e.kept[:0] }

// Bytes returns the retained bytes. They are valid until the next Write.
func (e *End) Bytes() []byte { return e.kept }
