package runner

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

const (
	// maxOutput is the number of bytes kept from the end of a spec's output.
	maxOutput = 256 << 10
	// maxMessage is the number of bytes kept from the start of a failure message.
	maxMessage = 64 << 10
)

// fill completes the results from the log with Ginkgo's report. It returns an error if a hook such
// as BeforeSuite failed.
func (s *results) fill(ctx context.Context, file string) error {
	g, err := readGinkgo(file)
	if err != nil {
		return err
	}
	var errs []error
	for _, spec := range g.SpecReports {
		switch {
		case spec.LeafNodeType != types.NodeTypeIt && spec.Failed():
			errs = append(errs, fmt.Errorf("%s: %s", spec.LeafNodeType, message(spec)))
		case spec.LeafNodeType != types.NodeTypeIt || !ended(spec):
		case s.recorded[spec.FullText()] == report.AttemptNotRun: // Ginkgo knows only that it failed
		case s.recorded[spec.FullText()] != "":
			exact := endOf(spec)
			exact.Kind = kindCorrection
			exact.Proc = s.procInRound(exact.Proc)
			s.recorded[exact.Spec] = exact.State
			s.fail(s.write(entry{Event: exact}))
		default:
			s.recordAttempts(ctx, spec)
		}
	}
	return errors.Join(append(errs, xslices.Map(g.SpecialSuiteFailureReasons, errors.New)...)...)
}

// recordAttempts records a spec whose result was not recognized in the log.
func (s *results) recordAttempts(ctx context.Context, spec types.SpecReport) {
	ends := xslices.Map(endsOf(spec), s.excused)
	for _, e := range ends {
		s.Watch.Event(s.Cluster, e)
		s.store(e)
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
func endsOf(s types.SpecReport) []event.Event {
	last := endOf(s)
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

func endOf(s types.SpecReport) event.Event {
	e := event.Event{
		Time: s.EndTime, Kind: event.End, Proc: s.ParallelProcess, Spec: s.FullText(), Labels: s.Labels(),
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

func clipped(message string) string {
	if len(message) > maxMessage {
		message = strings.ToValidUTF8(message[:maxMessage], "") + " ..."
	}
	return message
}

func failureText(f types.Failure) string {
	if f.ForwardedPanic != "" {
		return f.Message + ": " + f.ForwardedPanic
	}
	return f.Message
}
