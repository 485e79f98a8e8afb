package logdump

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/logs/collect"
	"github.com/kluster-project/kluster/provider"
)

// Summary lists an export's files and the likely causes of a failure. It is written to
// summary.json.
type Summary struct {
	Cluster string    `json:"cluster"`
	Dir     string    `json:"dir"`
	Taken   time.Time `json:"taken"`
	// Since is the start time of the exported journals and logs, or nil if there is no limit.
	Since *time.Time `json:"since,omitempty"`
	// Complete is false if the export was interrupted.
	Complete bool `json:"complete"`
	// Causes are the problems found, most likely first.
	Causes []Cause       `json:"causes"`
	Nodes  []NodeSummary `json:"nodes"`
	API    bool          `json:"api"` // whether the API server responded
	// Missing lists the items that could not be collected, with the reasons.
	Missing []string       `json:"missing"`
	Files   []collect.File `json:"files"`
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

// summary builds the Summary after collection has finished.
func (e *export) summary(ctx context.Context) *Summary {
	s := &Summary{
		Cluster: e.Cluster, Dir: e.Dir, Taken: e.taken.UTC(), Complete: ctx.Err() == nil, API: e.api.answers,
		Causes: e.causes(),
		Files:  slices.DeleteFunc(e.out.Files(), func(f collect.File) bool { return f.Name == summaryFile }),
	}
	if !e.Since.IsZero() {
		s.Since = new(e.Since.UTC())
	}
	slices.Sort(e.missing)
	s.Missing = append([]string{}, slices.Compact(e.missing)...)
	for _, n := range e.nodes {
		s.Nodes = append(s.Nodes, nodeSummary(n, s.Files))
	}
	s.redact()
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

func (e *export) writeSummary(s *Summary) error {
	page, err := s.page(e)
	if err != nil {
		return err
	}
	share := e.out.Share(0)
	share.Must(summaryFile, s.Text(), 0o600)
	share.Must("summary.json", string(indented(s)), 0o600)
	share.Must("index.html", page, 0o600)
	return share.Err()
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
	fmt.Fprintf(&b, "cluster:  %s\nexported: %s\nmachines: %d of %d running\n", s.Cluster, s.Taken.Format(time.RFC3339), running, len(s.Nodes))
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
		if c.Line != "" {
			fmt.Fprintf(&b, "     last line: %s\n", c.Line)
		}
		if c.File != "" {
			fmt.Fprintf(&b, "     see %s\n", c.File)
		}
	}
	return encode.Terminal(b.String())
}

// Said formats the cause as one line. It prepends the node name unless the text already includes
// it.
func (c Cause) Said() string {
	text := c.Text
	if c.Node != "" && !slices.Contains(strings.Fields(text), c.Node) {
		text = c.Node + ": " + text
	}
	if c.Times > 1 {
		text += fmt.Sprintf(" (logged %d times)", c.Times)
	}
	return text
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
