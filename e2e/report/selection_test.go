package report

import (
	"strings"
	"testing"
)

func TestAReportOpensWithTheUsersSelection(t *testing.T) {
	const typed, generated = "--suite smoke --focus Pods", "Pods should be submitted"
	r := sample()
	r.Selection = typed
	r.Filter.Focus = []string{generated}

	page := html(t, r, sampleEvidence())

	top, rest, _ := strings.Cut(page, `<section id="failures">`)
	if !strings.Contains(top, typed) || strings.Contains(top, generated) || !strings.Contains(rest, generated) {
		t.Errorf("the page does not open with %q, and end with Ginkgo's filter", typed)
	}
	for name, text := range map[string]string{"Markdown": r.Markdown(), "JUnit": r.JUnit()} {
		if !strings.Contains(text, typed) {
			t.Errorf("%s lacks %q:\n%s", name, typed, text)
		}
	}
}

func TestExcludedSpecsAreNotCountedAsSkipped(t *testing.T) {
	r := &Report{Specs: []Spec{
		{Name: "passes", State: Passed},
		{Name: "skips itself", State: Skipped},
		{Name: "fills the disk", State: Skipped, LeftOut: "the disk is shared"},
	}}

	if got, want := r.Summarize().Headline(), "1 of 3 specs passed, 1 skipped, 1 excluded"; got != want {
		t.Errorf("got the headline %q, want %q", got, want)
	}
	for _, test := range []struct{ name, text, want string }{
		{name: "text", text: r.Text(), want: "fills the disk: excluded: the disk is shared"},
		{name: "Markdown", text: r.Markdown(), want: "#### 1 skipped"},
		{name: "HTML", text: html(t, r, nil), want: `data-state="excluded" data-name="fills the disk"`},
		{name: "JUnit", text: r.JUnit(), want: `skipped="2"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			if !strings.Contains(test.text, test.want) {
				t.Errorf("got a report without %q:\n%s", test.want, test.text)
			}
		})
	}
}
