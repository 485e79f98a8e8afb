package report

import "fmt"

// Expect applies a list of known failures, keyed by spec name. Flaky, skipped and missing specs
// keep their state, because they neither confirm nor contradict the list.
func (r *Report) Expect(list string, known map[string]Expectation) {
	r.Expectations = list
	for i := range r.Specs {
		s := &r.Specs[i]
		why, ok := known[s.Name]
		if !ok {
			continue
		}
		s.Expectation = &why
		switch s.State {
		case Failed:
			s.State = ExpectedFailure
		case Passed:
			s.State = UnexpectedPass
		}
	}
}

// Unexpect undoes Expect.
func (r *Report) Unexpect() {
	r.Expectations = ""
	for i := range r.Specs {
		s := &r.Specs[i]
		s.Expectation = nil
		switch s.State {
		case ExpectedFailure:
			s.State = Failed
		case UnexpectedPass:
			s.State = Passed
		}
	}
}

// passedFirstTry reports whether the spec passed on its first attempt, even if it was expected to
// fail.
func (s State) passedFirstTry() bool { return s == Passed || s == UnexpectedPass }

// Words returns the state as a phrase that can follow a count, as in "2 failed as expected".
func (s State) Words() string {
	switch s {
	case ExpectedFailure:
		return "failed as expected"
	case UnexpectedPass:
		return "passed unexpectedly"
	default:
		return string(s)
	}
}

func (e Expectation) text() string { return fmt.Sprintf("%s (%s)", e.Reason, e.Issue) }

func (e Expectation) known() string { return "known failure: " + e.text() }
