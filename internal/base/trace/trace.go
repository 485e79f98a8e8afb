// Package trace records timed spans and writes them as a Chrome trace, for viewing in Perfetto or
// chrome://tracing.
//
// If the context has no Recorder, tracing is a cheap no-op, so callers need not check whether it is
// enabled.
package trace

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"
)

// Kind is the category of a span.
type Kind string

// These are the kinds of span. They nest: a Step contains Acts, and an Act contains Details.
const (
	// Detail is the smallest kind of span. It times one part of an Act.
	Detail Kind = "detail"
	// Step is a top-level phase of a command, such as starting the nodes.
	Step Kind = "step"
	// Act is an operation or a wait within a step.
	Act Kind = "act"
)

// Span is a timed operation.
type Span struct {
	Kind Kind
	// Lane names the span's track in the trace viewer. It is a node name, or a label such as "API".
	Lane, Name string
	// Within names the top-level step that contains this span, or is "" if unknown.
	Within     string
	Start, End time.Time
	Args       map[string]string
}

// Recorder collects spans. It is safe for concurrent use. Finish and SampleCPU accept a nil
// receiver.
type Recorder struct {
	began time.Time

	mu      sync.Mutex
	ended   time.Time
	spans   []Span
	samples []sample
}

// New returns a Recorder whose trace starts now.
func New() *Recorder { return &Recorder{began: time.Now()} }

// Add records a span.
func (r *Recorder) Add(s Span) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.spans = append(r.spans, s)
}

// Finish records the end time of the trace. Repeated calls are ignored.
func (r *Recorder) Finish() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended.IsZero() {
		r.ended = time.Now()
	}
}

// Spans returns copies of the recorded spans, in the order they were added.
func (r *Recorder) Spans() []Span {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := make([]Span, len(r.spans))
	for i, s := range r.spans {
		s.Args = maps.Clone(s.Args)
		out[i] = s
	}
	return out
}

// cpu returns a copy of the CPU samples.
func (r *Recorder) cpu() []sample {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.samples)
}

type (
	contextKey struct{}
	stepKey    struct{}
)

// NewContext returns a context that carries r.
func NewContext(ctx context.Context, r *Recorder) context.Context {
	return context.WithValue(ctx, contextKey{}, r)
}

// FromContext returns the Recorder in ctx, or nil.
func FromContext(ctx context.Context) *Recorder {
	r, _ := ctx.Value(contextKey{}).(*Recorder)
	return r
}

// Within returns a context whose spans are attributed to the given step. This is needed because
// several steps may run at once. If ctx has no Recorder, Within returns ctx unchanged.
func Within(ctx context.Context, step string) context.Context {
	if FromContext(ctx) == nil {
		return ctx
	}
	return context.WithValue(ctx, stepKey{}, step)
}

// Open is an unfinished span. The zero value records nothing.
type Open struct {
	r *Recorder
	s Span
}

// Start begins a span on the Recorder in ctx, if any.
func Start(ctx context.Context, kind Kind, lane, name string) Open {
	r := FromContext(ctx)
	if r == nil {
		return Open{}
	}
	step, _ := ctx.Value(stepKey{}).(string)
	return Open{r, Span{Kind: kind, Lane: lane, Name: name, Within: step, Start: time.Now()}}
}

// End ends the span and records it.
func (o Open) End() { o.EndWith(nil) }

// EndWith is like End, but also records err if it is not nil.
func (o Open) EndWith(err error) {
	if o.r == nil {
		return
	}
	o.s.End = time.Now()
	if err != nil {
		o.s.Args = map[string]string{"error": err.Error()}
	}
	o.r.Add(o.s)
}
