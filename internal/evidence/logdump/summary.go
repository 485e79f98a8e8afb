package logdump

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/provider"
)

// Summary lists an export's files and the likely causes of a failure. It is written to
// summary.json.
type Summary struct {
	Cluster string    `json:"cluster"`
	Dir     string    `json:"dir"`
	Taken   time.Time `json:"taken"`
	// Since is the start time of the exported journals and logs, or nil if there is no limit. It is never
	// before the last reset.
	Since *time.Time `json:"since,omitempty"`
	// Began is the time from which the causes and the timeline count: that of the last lease, reset or
	// checkpoint, or Since.
	Began *time.Time `json:"began,omitempty"`
	// Failure describes the failed test, command or spec.
	Failure string `json:"failure,omitempty"`
	// Changes lists what a test left changed in a leased cluster.
	Changes string `json:"changes,omitempty"`
	// Complete is false if the export was interrupted.
	Complete bool `json:"complete"`
	// Causes are the problems found, most likely first.
	Causes []diagnose.Cause `json:"causes"`
	Nodes  []NodeSummary    `json:"nodes"`
	API    bool             `json:"api"` // whether the API server responded
	// Missing lists the items that could not be collected, with the reasons.
	Missing []string       `json:"missing"`
	Files   []collect.File `json:"files"`
}

// PageFile is the page of an export.
const PageFile = "index.html"

const summaryJSON = "summary.json"

// ReadSummary reads the summary of the export in dir.
func ReadSummary(dir string) (*Summary, error) {
	text, err := os.ReadFile(filepath.Join(dir, summaryJSON))
	if err != nil {
		return nil, err
	}
	s := &Summary{}
	return s, json.Unmarshal(text, s)
}

// NodeSummary describes one exported machine.
type NodeSummary struct {
	Name    string `json:"name"`
	Role    string `json:"role"`
	State   string `json:"state"`
	Runtime string `json:"runtime,omitempty"`
	// Bytes is the total size of the machine's files. Cut is the number of truncated files.
	Bytes int `json:"bytes"`
	Cut   int `json:"cut,omitempty"`
}

// summarize writes the summary and the page after collection has finished.
func (e *export) summarize(ctx context.Context) (*Summary, error) {
	facts := e.facts()
	p := &page{Timeline: e.timeline(facts)}
	p.Summary = e.summary(ctx, facts)
	p.Excerpts = e.locate(p.Causes)
	html, err := p.render(e)
	if err != nil {
		return p.Summary, err
	}
	for i, c := range p.Causes {
		p.Causes[i].File = e.out.Path(c.File)
	}
	for i, f := range p.Files {
		p.Files[i].Name = e.out.Path(f.Name)
	}
	share := e.out.Share(0)
	share.Must(summaryFile, p.Text(), e.Mode)
	share.Must(summaryJSON, string(indented(p.Summary)), e.Mode)
	share.Must(PageFile, html, e.Mode)
	return p.Summary, share.Err()
}

func (e *export) summary(ctx context.Context, facts diagnose.Facts) *Summary {
	s := &Summary{
		Cluster: e.Cluster, Dir: e.Dir, Taken: e.taken.UTC(), Failure: e.Failure, Complete: ctx.Err() == nil, API: e.api.answers,
		Causes: e.causes(facts), Missing: e.missed(),
		Files: slices.DeleteFunc(e.out.Files(), func(f collect.File) bool { return f.Name == summaryFile }),
	}
	if !e.Since.IsZero() {
		s.Since = new(e.Since.UTC())
	}
	if !facts.Since.IsZero() {
		s.Began = new(facts.Since.UTC())
	}
	for _, n := range e.nodes {
		s.Nodes = append(s.Nodes, nodeSummary(n, s.Files))
		if n.startsAtReset {
			s.Since = new(n.since.UTC())
		}
	}
	s.Changes = e.Changes
	e.hide(&s.Failure, &s.Changes)
	for i := range s.Causes {
		e.hide(&s.Causes[i].Text, &s.Causes[i].Line, &s.Causes[i].Object)
	}
	return s
}

func nodeSummary(n *nodeExport, files []collect.File) NodeSummary {
	s := NodeSummary{Name: n.Name, Role: n.Role, State: string(n.State)}
	if n.Runtime != nil {
		s.Runtime = n.Runtime.Name
	}
	for _, f := range below(files, n.dir) {
		s.Bytes += f.Size
		if f.Cut {
			s.Cut++
		}
	}
	return s
}

// Text returns the summary as plain text.
func (s *Summary) Text() string {
	var b strings.Builder
	running := 0
	for _, n := range s.Nodes {
		if n.State == string(provider.StateRunning) {
			running++
		}
	}
	if s.Failure != "" {
		b.WriteString(encode.Terminal(s.Failure) + "\n")
	}
	fmt.Fprintf(&b, "cluster:  %s\nexported: %s\n", s.Cluster, s.Taken.Format(time.RFC3339))
	if len(s.Nodes) > 0 {
		fmt.Fprintf(&b, "machines: %d of %d running\n", running, len(s.Nodes))
	}
	if s.Since != nil {
		fmt.Fprintf(&b, "since:    %s\n", s.Since.Format(time.RFC3339))
	}
	if !s.Complete {
		b.WriteString("interrupted: files may be missing or truncated\n")
	}
	b.WriteString("\n" + s.CausesText())
	if len(s.Missing) > 0 {
		fmt.Fprintf(&b, "\ncould not be collected:\n  %s\n", strings.Join(s.Missing, "\n  "))
	}
	if cut := s.cut(); len(cut) > 0 {
		fmt.Fprintf(&b, "\ntruncated (size limit):\n  %s\n", strings.Join(cut, "\n  "))
	}
	return b.String()
}

// CausesText formats the causes with their log lines and file names.
func (s *Summary) CausesText() string {
	if len(s.Causes) == 0 {
		return "no likely cause was found\n"
	}
	var b strings.Builder
	b.WriteString("likely causes:\n")
	for i, c := range s.Causes {
		fmt.Fprintf(&b, "%3d. %s\n", i+1, c.Said())
		if c.Runtime != "" {
			fmt.Fprintf(&b, "     runtime: %s\n", c.Runtime)
		}
		if c.Line != "" {
			fmt.Fprintf(&b, "     log line: %s\n", c.Line)
		}
		if c.LineNumber > 0 {
			fmt.Fprintf(&b, "     see %s:%d\n", c.File, c.LineNumber)
		} else if c.File != "" {
			fmt.Fprintf(&b, "     see %s\n", c.File)
		}
	}
	return encode.Terminal(b.String())
}

// MissingText says briefly what could not be collected, what was withheld first. It returns "" if nothing is missing.
func (s *Summary) MissingText() string {
	const shown = 5
	if len(s.Missing) == 0 {
		return ""
	}
	aboutSecrets := xslices.Filter(s.Missing, func(item string) bool { return strings.HasPrefix(item, withheld) })
	items := xslices.Distinct(append(aboutSecrets, s.Missing...))
	if len(items) > shown {
		items = append(items[:shown], fmt.Sprintf("and %d more; see %s", len(items)-shown, summaryFile))
	}
	return encode.Terminal("could not collect:\n  " + strings.Join(items, "\n  ") + "\n")
}

// cut returns the names of the truncated files.
func (s *Summary) cut() []string {
	var names []string
	for _, f := range s.Files {
		if f.Cut {
			names = append(names, f.Name)
		}
	}
	return names
}
