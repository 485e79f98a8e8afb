package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// Crash is a container that exited, was killed for lack of memory, or logged a panic or a data race.
type Crash struct {
	Time time.Time `json:"time"`
	// Kind is "exit", "oom", "panic" or "data-race".
	Kind      Kind   `json:"kind"`
	Node      string `json:"node"`
	Namespace string `json:"namespace"`
	Pod       string `json:"pod"`
	Container string `json:"container"`
	// ExitCode is not set if the container kept running.
	ExitCode *int `json:"exitCode,omitempty"`
	// Text describes the crash in one sentence without a final period.
	Text string `json:"text"`
	// Line is the log line that best explains it.
	Line string `json:"line,omitempty"`

	place   Place
	runtime string
	// logged describes the panic or data race, or is "".
	logged string
	// excuse is the disruption that explains the crash, or "".
	excuse string
}

func (c Crash) key() string { return ContainerKey(c.Namespace, c.Pod, c.Container) }

// WithoutQuotes returns the crash without anything that its container printed.
func (c Crash) WithoutQuotes() Crash {
	c.Text = fmt.Sprintf("container %s crashed (%s); its output is left out, because it may hold values of Secrets", c.key(), c.Kind)
	c.Line = ""
	return c
}

// exit is a container's exit during the test.
type exit struct {
	history.Exit
	// reported is when a node recorded it, or zero.
	reported time.Time
	excuse   string
}

// exitsOfTest returns each exit once. The pods' statuses add those that no node has recorded.
func (v *view) exitsOfTest() []exit {
	var all []exit
	for _, e := range oldestFirst(v.Journal) {
		if e.Exit != nil {
			all = append(all, exit{Exit: *e.Exit, reported: e.Time.Time()})
		}
	}
	for i := range v.Pods {
		for _, e := range history.ExitsOf(&v.Pods[i]) {
			all = append(all, exit{Exit: e})
		}
	}
	var exits []exit
	seen := map[string]bool{}
	for _, e := range all {
		isEarlier := e.Finished.Before(v.from) || !e.reported.IsZero() && e.reported.Before(v.Since)
		if !seen[e.ID] && !isEarlier {
			e.excuse = v.excuse(e)
			exits = append(exits, e)
		}
		seen[e.ID] = true
	}
	return exits
}

// Crashes returns the crashes of the test, oldest first. An exit during a fault or another of
// kluster's disruptions is not a crash, but a panic is.
func Crashes(f Facts) []Crash {
	return append([]Crash{}, xslices.Filter(newView(f).crashes(), func(c Crash) bool { return c.excuse == "" })...)
}

// crashes is like Crashes, but includes the excused ones.
func (v *view) crashes() []Crash {
	crashes := v.loggedCrashes()
	for _, e := range v.exits {
		c := v.crashOf(e)
		i := slices.IndexFunc(crashes, func(logged Crash) bool { return logged.place == c.place && logged.ExitCode == nil })
		if i >= 0 && e.Reason != ReasonOOM { // the panic ended the container
			crashes[i].ExitCode, crashes[i].runtime = c.ExitCode, c.runtime
			continue
		}
		crashes = append(crashes, c)
	}
	slices.SortStableFunc(crashes, func(a, b Crash) int { return cmp.Or(a.Time.Compare(b.Time), strings.Compare(a.key(), b.key())) })
	return crashes
}

// loggedCrashes returns the last of each kind of panic or data race in each log.
func (v *view) loggedCrashes() []Crash {
	var crashes []Crash
	for _, l := range v.Logs {
		seen := map[string]bool{}
		for _, line := range slices.Backward(l.crashes) {
			text := fmt.Sprintf("container %s logged %s", l.key(), line.describe())
			key := shape(text, "")
			if seen[key] || line.at.Before(v.Since) {
				continue
			}
			seen[key] = true
			crashes = append(crashes, Crash{
				Time: line.at, Kind: line.kind, Node: l.Node, Namespace: l.Namespace, Pod: l.Pod, Container: l.Container,
				Text: text, Line: quote(line.message), place: line.place, logged: line.describe(),
			})
		}
	}
	return crashes
}

// describe describes a panic or a data race.
func (l logLine) describe() string {
	where := ""
	if l.function != "" {
		where = " in " + l.function
	}
	if l.kind == KindDataRace {
		return "a data race" + where
	}
	return "a panic" + where + ": " + strings.TrimPrefix(gist(l.message), "panic: ")
}

func (v *view) crashOf(e exit) Crash {
	c := Crash{
		Time: e.Finished, Kind: KindExit, Node: e.Node, Namespace: e.Namespace, Pod: e.Pod, Container: e.Container,
		ExitCode: &e.Code, excuse: e.excuse, runtime: runtimeIn(e.ID),
	}
	c.Text = fmt.Sprintf("container %s exited with code %d", c.key(), e.Code)
	probe := v.failedProbe(e.PodUID)
	switch {
	case e.Reason == ReasonOOM:
		c.Kind, c.Text = KindOOM, fmt.Sprintf("container %s was OOMKilled (exit code %d)", c.key(), e.Code)
	case probe != "":
		c.Text += probe
	case e.Message != "":
		c.Text += ": " + quote(e.Message)
	}
	c.place = Place{File: v.TimelineFile, Find: c.Text}
	if l := v.lastLog(func(l *Log) bool { return l.key() == c.key() && l.Attempt == e.Attempt && v.isOf(l, e) }); l != nil {
		c.Line, c.place = quote(l.lastWords().message), l.lastWords().place
	}
	return c
}

// isOf reports whether a log is not that of another pod with the same name. A static pod's logs do not
// have the UID of its mirror pod.
func (v *view) isOf(l *Log, e exit) bool { return l.PodUID == e.PodUID || v.pods[l.PodUID] == nil }

// withCrashes adds the crashes to the causes that the state of the containers shows. A container that
// has such a cause gets no second one for its exits, but its cause shows the line of the last exit.
func (v *view) withCrashes(states []Cause) []Cause {
	var crashes []Cause
	lastExits := map[int]Crash{}
	for _, crash := range v.crashes() {
		i := slices.IndexFunc(states, func(c Cause) bool { return c.Object == crash.key() })
		switch {
		case crash.excuse != "":
		case i < 0 || crash.ExitCode == nil:
			crashes = append(crashes, Cause{
				Kind: crash.Kind, Node: crash.Node, Object: crash.key(), Text: crash.Text, ExitCode: crash.ExitCode, Times: 1,
				Line: crash.Line, Place: crash.place, Runtime: crash.runtime,
			})
		case crash.Line != "":
			lastExits[i] = crash
		}
	}
	for i, crash := range lastExits {
		states[i].Line, states[i].Place = crash.Line, crash.place
		if crash.logged != "" {
			states[i].Text += " after " + crash.logged
		}
	}
	for i, c := range states {
		l := v.lastLog(func(l *Log) bool { return l.key() == c.Object && (c.Node == "" || c.Node == l.Node) })
		if l != nil && c.Line == "" && c.ExitCode != nil {
			states[i].Line, states[i].Place = quote(l.lastWords().message), l.lastWords().place
		}
	}
	crashes = slices.DeleteFunc(crashes, func(crash Cause) bool {
		return slices.ContainsFunc(states, func(c Cause) bool { return c.Place == crash.Place })
	})
	return append(states, crashes...)
}
