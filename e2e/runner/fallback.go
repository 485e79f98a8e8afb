package runner

import (
	"errors"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

const (
	// maxOutput is the number of bytes kept from the end of a spec's output.
	maxOutput = 256 << 10
	// maxMessage is the number of bytes kept from the start of a failure message.
	maxMessage = 64 << 10
)

// fill copies spec results from Ginkgo's report to the journal, except those that are already in
// history()[from:]. It returns an error if a hook such as BeforeSuite failed.
func (r *run) fill(file string, from int) error {
	g, err := readGinkgo(file)
	if err != nil {
		return err
	}
	streamed := map[string]bool{}
	for _, e := range r.journal.history()[from:] {
		if e.Kind == event.End {
			streamed[e.Spec] = true
		}
	}
	var errs []error
	for _, s := range g.SpecReports {
		if s.LeafNodeType != types.NodeTypeIt {
			if s.Failed() {
				errs = append(errs, fmt.Errorf("%s: %s", s.LeafNodeType, message(s)))
			}
			continue
		}
		if !ended(s) || streamed[s.FullText()] {
			continue
		}
		for _, e := range endsOf(s) {
			if !r.followed[e.Spec] {
				r.Watch.Event(r.Cluster, e)
			}
			begun := event.Event{Time: s.StartTime, Kind: event.Start, Proc: e.Proc, Spec: e.Spec, Labels: e.Labels}
			if err := errors.Join(r.write(entry{Event: begun}), r.write(entry{Event: e})); err != nil {
				return err
			}
		}
	}
	return errors.Join(append(errs, xslices.Map(g.SpecialSuiteFailureReasons, errors.New)...)...)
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
	if s.State == types.SpecStatePassed {
		return e
	}
	e.Message = message(s)
	if at := s.FailureLocation(); at.FileName != "" {
		e.Location = fmt.Sprintf("%s:%d", at.FileName, at.LineNumber)
	}
	e.Output = s.CapturedGinkgoWriterOutput + s.CapturedStdOutErr
	if len(e.Output) > maxOutput {
		e.Output = strings.ToValidUTF8(e.Output[len(e.Output)-maxOutput:], "")
	}
	return e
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
