package evidence

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/shellquote"
)

// timeLayout is the timestamp layout. Times are written in UTC to match the node journals.
const timeLayout = "2006-01-02 15:04:05.000"

// summary describes the failure and lists the evidence that could not be collected.
func (s *collection) summary() string {
	var b strings.Builder
	line := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&b, "%-11s %s\n", name+":", value)
		}
	}
	line("spec", oneLine(s.event.Spec))
	if !s.start.IsZero() {
		line("started", s.start.UTC().Format(timeLayout))
	}
	line("failed", s.event.Time.UTC().Format(timeLayout))
	line("at", s.event.Location)
	if s.event.Proc > 0 {
		line("process", fmt.Sprint(s.event.Proc))
	}
	slices.Sort(s.spaces)
	line("namespaces", strings.Join(s.spaces, ", "))
	if s.event.Message != "" {
		fmt.Fprintf(&b, "\n%s\n", strings.TrimSpace(s.event.Message))
	}
	if s.Exec == nil {
		s.missing = append(s.missing, "node journals: cannot run commands in the nodes")
	}
	if err := s.files.Err(); err != nil {
		s.missing = append(s.missing, err.Error())
	}
	if len(s.missing) > 0 {
		slices.Sort(s.missing)
		fmt.Fprintf(&b, "\nnot collected:\n  %s\n", strings.Join(s.missing, "\n  "))
	}
	return b.String()
}

// again returns a shell script that reruns the spec.
func (c *Collector) again(spec string) string {
	return fmt.Sprintf("#!/bin/sh\n# Reruns only this spec:\n# %s\nexec %s\n", oneLine(spec), shellquote.Join(c.Again(spec)))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
