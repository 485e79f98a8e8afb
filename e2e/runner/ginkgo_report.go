package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

const (
	// maxOutput is the number of bytes kept from the end of a spec's output.
	maxOutput = 256 << 10
	// maxMessage is the number of bytes kept from the start of a failure message.
	maxMessage = 64 << 10
)

// fill completes the results from the log with Ginkgo's report. It returns an error if Ginkgo gives a reason
// for failing that belongs to no spec or node, such as an interrupt.
func (s *results) fill(ctx context.Context, file string) error {
	g, err := readGinkgo(file)
	if err != nil {
		return err
	}
	var failed, others, suiteNodes []types.SpecReport
	for _, spec := range g.SpecReports {
		switch {
		case spec.LeafNodeType != types.NodeTypeIt:
			suiteNodes = append(suiteNodes, spec)
		case spec.Failed() && ended(spec):
			failed = append(failed, spec)
		case ended(spec):
			others = append(others, spec)
		}
	}

	// Of specs that share a name and a location, the failed ones always get the first numbers.
	// Otherwise, two that take turns in a rerun would both look flaky.
	names := newNamer(s.invocation.GinkgoNames())
	for _, spec := range slices.Concat(failed, others) {
		name := names.name(spec)
		if slices.Contains(s.Sentinels, name) && !s.countsSentinel(name, suiteNodes) {
			continue
		}
		s.fillSpec(ctx, spec, name)
	}
	s.recordSuiteNodes(ctx, suiteNodes)
	return errors.Join(xslices.Map(g.SpecialSuiteFailureReasons, errors.New)...)
}

// countsSentinel reports whether this invocation has the sentinel's result, and has run its check to the end.
func (s *results) countsSentinel(name string, suiteNodes []types.SpecReport) bool {
	return slices.Contains(s.invocation.Names(), name) && !slices.ContainsFunc(suiteNodes, isCutOff)
}

func (s *results) fillSpec(ctx context.Context, spec types.SpecReport, name string) {
	if s.recorded[name] == "" {
		s.recordAttempts(ctx, endsOf(spec, name))
		return
	}
	exact := entry{Event: s.withoutSecrets(endOf(spec, name))}
	exact.Kind = kindCorrection
	exact.Proc = s.procInRound(exact.Proc)
	s.recorded[name] = exact.attemptState()
	s.fail(s.write(exact))
}

// recordAttempts records a spec whose result was not taken from the log.
func (s *results) recordAttempts(ctx context.Context, ends []event.Event) {
	for i, e := range ends {
		ends[i] = s.withoutSecrets(e)
		s.Watch.Event(s.Cluster, ends[i])
		s.store(ends[i])
	}
	s.examine(ctx, ends[len(ends)-1])
}

// ended reports whether a spec has a result: it either ran or was skipped with a message.
func ended(s types.SpecReport) bool {
	switch s.State {
	case types.SpecStateInvalid, types.SpecStatePending:
		return false
	case types.SpecStateSkipped:
		return s.Failure.Message != ""
	case types.SpecStateInterrupted:
		return s.NumAttempts > 0 // otherwise it was interrupted before it started
	default:
		return true
	}
}

// endsOf converts a Ginkgo spec report to End events. If Ginkgo retried the spec until it passed,
// endsOf returns one event per attempt.
func endsOf(s types.SpecReport, name string) []event.Event {
	last := endOf(s, name)
	if s.State != types.SpecStatePassed || s.MaxFlakeAttempts == 0 {
		return []event.Event{last}
	}
	var ends []event.Event
	for _, f := range s.AdditionalFailures {
		failed := last
		failed.State, failed.Message, failed.Seconds = f.State.String(), clipped(f.Failure.Message), 0
		ends = append(ends, failed)
	}
	return append(ends, last)
}

func endOf(s types.SpecReport, name string) event.Event {
	e := event.Event{
		Time: s.EndTime, Kind: event.End, Proc: s.ParallelProcess, Spec: name, Labels: s.Labels(),
		State: s.State.String(), Seconds: s.RunTime.Seconds(),
	}
	for _, step := range s.SpecEvents {
		e.Namespaces = appendNamespace(e.Namespaces, step.Message)
	}
	if s.State == types.SpecStatePassed {
		return e
	}
	for line := range strings.Lines(s.CapturedGinkgoWriterOutput) { // Ginkgo 2.4 and older have no events
		e.Namespaces = appendNamespace(e.Namespaces, line)
	}
	e.Message = message(s)
	if at := s.FailureLocation(); at.FileName != "" {
		e.Location = fmt.Sprintf("%s:%d", at.FileName, at.LineNumber)
	}
	e.Output = lastBytes(s.CapturedGinkgoWriterOutput + s.CapturedStdOutErr)
	return e
}

// lastBytes returns the part of a spec's output that is kept.
func lastBytes(output string) string {
	if len(output) <= maxOutput {
		return output
	}
	return strings.ToValidUTF8(output[len(output)-maxOutput:], "")
}

// message joins all of the spec's failure messages.
func message(s types.SpecReport) string {
	texts := []string{failureText(s.Failure)}
	for _, f := range s.AdditionalFailures {
		texts = append(texts, "additional failure: "+failureText(f.Failure))
	}
	return clipped(strings.Join(texts, "\n"))
}

func clipped(message string) string { return encode.Clip(message, maxMessage) }

func failureText(f types.Failure) string {
	if f.ForwardedPanic != "" {
		return f.Message + ": " + f.ForwardedPanic
	}
	return f.Message
}
