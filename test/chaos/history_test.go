package chaos_test

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"sync"
	"time"
)

// A history records what API clients wrote and read during a fault. It must be linearizable, with
// one register per key: no acknowledged write is lost, and no client reads an older value after a
// newer one.
//
// A client replaces a value that it knows, like an update with a resourceVersion. Every value is
// written once, so a value identifies its write. The outcome of an unanswered write is unknown: it
// may take effect at any time after the request, or never.

// Initial is the value of every key before the first write.
const Initial = "0"

// Outcome is the result of an operation as seen by the client.
type Outcome string

// The outcomes.
const (
	// Answered means that a read returned a value or a write was acknowledged.
	Answered Outcome = "done"
	// Conflict means that a write was rejected because the key's value had changed.
	Conflict Outcome = "conflict"
	// Failed means that the operation definitely had no effect.
	Failed Outcome = "failed"
	// Unknown means that the operation may have taken effect, or may still take effect later.
	Unknown Outcome = "unknown"
)

// Op is one operation of a client.
type Op struct {
	Client int `json:"client"`
	// Via names the route of the request: the load balancer or a control plane node.
	Via string `json:"via"`
	Key string `json:"key"`
	// Write is true if the operation replaces From with Value. Otherwise the operation is a read
	// that returned Value.
	Write bool   `json:"write,omitempty"`
	From  string `json:"from,omitempty"`
	Value string `json:"value,omitempty"`
	// Call and Return are measured from the creation of the Recorder.
	Call    time.Duration `json:"call"`
	Return  time.Duration `json:"return"`
	Outcome Outcome       `json:"outcome"`
	Error   string        `json:"error,omitempty"`
}

// Recorder stores operations in the order in which they returned. Its clock is monotonic.
type Recorder struct {
	began time.Time

	mu  sync.Mutex
	ops []Op
}

// NewRecorder starts the clock.
func NewRecorder() *Recorder { return &Recorder{began: time.Now()} }

// Now returns the time since the Recorder was created.
func (r *Recorder) Now() time.Duration { return time.Since(r.began) }

// At converts t to the Recorder's clock.
func (r *Recorder) At(t time.Time) time.Duration { return t.Sub(r.began) }

// Add records an operation that has just returned.
func (r *Recorder) Add(op Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	op.Return = time.Since(r.began)
	r.ops = append(r.ops, op)
}

// Ops returns the operations so far.
func (r *Recorder) Ops() []Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ops)
}

// Write saves operations to a file, as one JSON object per operation.
func Write(path string, ops []Op) error {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	for _, op := range ops {
		if err := encoder.Encode(op); err != nil {
			return err
		}
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}
