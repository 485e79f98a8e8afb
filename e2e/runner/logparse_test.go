package runner

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/e2e/event"
)

// Ginkgo's output for a serial and a parallel run.
const (
	serialLog = `Will run 2 of 9 specs
SSS
------------------------------
tiny  passes [Slow] [plain]
/suite_test.go:70
• [1.500 seconds]
------------------------------
tiny fails [plain, bad]
/suite_test.go:71
  [FAILED] in [BeforeEach] - /suite_test.go:72 @ 12/30/26 09:00:00.000
  STEP: Collecting events from namespace "tiny-12". @ 12/30/26 09:00:00.000
• [FAILED] [0.001 seconds]
tiny [BeforeEach] fails [plain, bad]
  [BeforeEach] /suite_test.go:60
  [It] /suite_test.go:71

  [FAILED] one is
  not two
  In [BeforeEach] at: /suite_test.go:72 @ 12/30/26 09:00:00.000
------------------------------

Summarizing 1 Failure:
  [FAIL] tiny [BeforeEach] fails [plain, bad]
`
	parallelLog = `Running in parallel across 2 processes
------------------------------
• [1.500 seconds]
tiny  passes [Slow] [plain]
/suite_test.go:70

  Timeline >>
  • [FAILED] [9.000 seconds]
  ------------------------------
  << Timeline
------------------------------
• [0.001 seconds]
tiny that nobody planned
------------------------------
• [FAILED] [0.001 seconds]
TOP-LEVEL [DeferCleanup (Each)] tiny fails [plain, bad]
/suite_test.go:71

  Timeline >>
  [FAILED] in [BeforeEach] - /suite_test.go:72 @ 12/30/26 09:00:00.000
  STEP: Collecting events from namespace "tiny-12". @ 12/30/26 09:00:00.000
  << Timeline

  [FAILED] one is
  not two
  In [BeforeEach] at: /suite_test.go:72 @ 12/30/26 09:00:00.000
------------------------------
`
)

// The same for Ginkgo 2.1.4, which Kubernetes v1.25.0 has.
const (
	oldPassed = `------------------------------
• [SLOW TEST] [1.500 seconds]
tiny
/suite_test.go:23
  passes [Slow]
  /suite_test.go:70
------------------------------
`
	oldFailed = `• [FAILED] [0.001 seconds]
tiny [BeforeEach]
/suite_test.go:60
  fails
  /suite_test.go:71

  Begin Captured GinkgoWriter Output >>
    [BeforeEach] tiny
      /suite_test.go:60

    STEP: Collecting events from namespace "tiny-12". 12/30/26 09:00:00.000
  << End Captured GinkgoWriter Output

  one is
  not two
  In [BeforeEach] at: /suite_test.go:72
------------------------------
`
	oldParallelLog = "SSS\n" + oldPassed + oldFailed
	oldSerialLog   = `------------------------------
tiny
  passes [Slow]
  /suite_test.go:70
{"msg":"PASSED tiny passes [Slow]","completed":1}
` + oldPassed + `tiny
  fails
  /suite_test.go:71
------------------------------
` + oldFailed
)

func TestLogParser(t *testing.T) {
	specs := []Spec{{Name: "tiny passes [Slow]"}, {Name: "tiny fails"}}
	passed := event.Event{Kind: event.End, Spec: specs[0].Name, State: "passed", Seconds: 1.5}
	failed := event.Event{
		Kind: event.End, Spec: specs[1].Name, State: "failed", Seconds: 0.001,
		Message: "one is\nnot two", Location: "/suite_test.go:72", Namespaces: []string{"tiny-12"},
	}
	start := func(e event.Event) event.Event { return event.Event{Kind: event.Start, Spec: e.Spec} }
	for name, test := range map[string]struct {
		log   string
		procs int
		want  []event.Event
	}{
		"serial":       {serialLog, 1, []event.Event{start(passed), passed, start(failed), failed}},
		"old serial":   {oldSerialLog, 1, []event.Event{start(passed), passed, start(failed), failed}},
		"old parallel": {oldParallelLog, 2, []event.Event{passed, failed}},
		"parallel":     {parallelLog, 2, []event.Event{passed, failed}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []event.Event
			p := newLogParser(specs, test.procs, func(e event.Event) { got = append(got, e) })
			for i := range len(test.log) {
				_, _ = p.Write([]byte(test.log[i : i+1]))
			}
			if diff := cmp.Diff(test.want, got, cmpopts.IgnoreFields(event.Event{}, "Output", "Proc")); diff != "" {
				t.Errorf("events (-want +got):\n%s", diff)
			}
		})
	}
}

func TestProgressReportNamesARunningSpec(t *testing.T) {
	const log = `------------------------------
  Progress Report for Ginkgo Process #2
  Automatically polling progress:
    tiny waits [Slow] (Spec Runtime: 1m0.5s)
      /suite_test.go:70
      STEP: Collecting events from namespace "other-1".
  ------------------------------
• [FAILED] [1.500 seconds]
tiny [It] fails
/suite_test.go:71
------------------------------
`
	var got []event.Event
	parser := newLogParser([]Spec{{Name: "tiny waits [Slow]"}, {Name: "tiny fails"}}, 2, func(e event.Event) { got = append(got, e) })
	if _, err := parser.Write([]byte(log)); err != nil {
		t.Fatal(err)
	}

	want := []event.Event{
		{Kind: event.Start, Spec: "tiny waits [Slow]", Seconds: 60.5},
		{Kind: event.End, Spec: "tiny fails", State: "failed", Seconds: 1.5},
	}
	if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(event.Event{}, "Output", "Message")); diff != "" {
		t.Errorf("events (-want +got):\n%s", diff)
	}
}
