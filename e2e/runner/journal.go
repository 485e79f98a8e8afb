package runner

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// JournalFile is the name of the journal in a report directory.
const JournalFile = "events.jsonl"

// Journal entry kinds, in addition to those in package event.
const (
	kindBegin    event.Kind = "begin"    // a round starts
	kindIncident event.Kind = "incident" // a problem such as a node outage; see Message
	kindOver     event.Kind = "over"     // a round ended; Message explains an early exit
	// These two change the spec's last attempt.
	kindCorrection event.Kind = "correction" // its result in Ginkgo's report
	kindEvidence   event.Kind = "evidence"
)

// entry is one journal line: an event plus the fields that the runner adds.
type entry struct {
	event.Event
	Cluster string `json:"cluster,omitempty"`
	// Evidence is the directory of diagnostics for a failed spec.
	Evidence string `json:"evidence,omitempty"`
	// Begin is set for kindBegin entries.
	Begin *begin `json:"begin,omitempty"`
}

// begin is the data written to the journal before each round.
type begin struct {
	Suite  string        `json:"suite"`
	Round  int           `json:"round"` // 0 for the main round, 1 and up for reruns of failed specs
	Procs  int           `json:"procs"`
	Seed   int64         `json:"seed"`
	Filter report.Filter `json:"filter"`
	// Continues is set if the round runs the Serial specs that the previous one left out.
	Continues bool `json:"continues,omitempty"`
	// Clusters lists the clusters under test. Parts lists the binaries and images used.
	Clusters []report.Cluster `json:"clusters,omitempty"`
	Parts    []report.Part    `json:"parts,omitempty"`
	// LogFrom is the offset in the suite's log at which this round starts.
	LogFrom *int64 `json:"logFrom,omitempty"`
	// Plan is the plan of the whole run. It is set only in the journal's first entry.
	Plan *Plan `json:"plan,omitempty"`
}

type journal struct {
	mu   sync.Mutex
	file *os.File
	log  history
}

// maxLine is the maximum line length in bytes.
const maxLine = 8 << 20

// errNotStarted means that the run ended before it wrote a complete journal entry.
var errNotStarted = errors.New("no specs ran")

// openJournal opens the journal in dir for appending, and creates dir if necessary. If resume is
// false, the journal must not exist yet. If resume is true, it may also be missing or empty.
func openJournal(dir string, resume bool) (*journal, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("creating report directory: %w", err)
	}
	flags := os.O_RDWR | os.O_APPEND | os.O_CREATE
	if !resume {
		flags |= os.O_EXCL
	}
	file, err := os.OpenFile(filepath.Join(dir, JournalFile), flags, 0o644)
	if errors.Is(err, os.ErrExist) {
		return nil, failure.New(fmt.Sprintf("directory %s already contains a run", dir), failure.Exit(failure.CodeUsage),
			failure.Hint("resume that run, or use a different directory"))
	}
	if err != nil {
		return nil, fmt.Errorf("opening the journal: %w", err)
	}
	j := &journal{file: file}
	if !resume {
		return j, nil
	}
	j.log, err = readJournal(dir)
	if errors.Is(err, errNotStarted) {
		err = file.Truncate(0)
	}
	if err == nil {
		err = j.endLine()
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return j, nil
}

// endLine appends a newline if the last line is truncated, so that the next entry has its own line.
func (j *journal) endLine() error {
	size, err := j.file.Seek(0, io.SeekEnd)
	last := []byte{'\n'}
	if err == nil && size > 0 {
		_, err = j.file.ReadAt(last, size-1)
	}
	if err == nil && last[0] != '\n' {
		_, err = j.file.Write([]byte{'\n'})
	}
	if err != nil {
		return fmt.Errorf("resuming the journal: %w", err)
	}
	return nil
}

// add appends an entry with a single write.
func (j *journal) add(e entry) error {
	if e.Time.IsZero() {
		e.Time = time.Now()
	}
	line := encode.JSON(e)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.log = append(j.log, e)
	if _, err := j.file.Write(append(line, '\n')); err != nil {
		return fmt.Errorf("writing the journal: %w", err)
	}
	return nil
}

// history returns the entries so far, in order.
func (j *journal) history() history {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.log[:len(j.log):len(j.log)]
}

// close closes the journal and removes the file if it has no entries.
func (j *journal) close() error {
	err := j.file.Close()
	if len(j.history()) == 0 {
		os.Remove(j.file.Name())
	}
	return err
}

func readJournal(dir string) (history, error) {
	path := filepath.Join(dir, JournalFile)
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading the journal: %w", err)
	}
	defer file.Close()
	log, err := parseJournal(file)
	if err != nil {
		return nil, fmt.Errorf("reading the journal %s: %w", path, err)
	}
	return log, nil
}

// parseJournal parses journal lines. It skips truncated lines, which occur when the writer is
// killed.
func parseJournal(r io.Reader) (history, error) {
	var log history
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLine)
	for n := 1; lines.Scan(); n++ {
		var e entry
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			switch {
			case !isTruncated(err):
				return nil, fmt.Errorf("line %d: %w", n, err)
			case n == 1:
				return nil, fmt.Errorf("line 1: %w: %w", err, errNotStarted)
			}
			continue
		}
		if e.Kind == kindBegin && e.Begin == nil {
			return nil, fmt.Errorf(`line %d: missing required field "begin"`, n)
		}
		log = append(log, e)
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(log) == 0 {
		return nil, fmt.Errorf("missing the list of specs to run: %w", errNotStarted)
	}
	if log[0].Begin == nil || log[0].Begin.Plan == nil {
		return nil, errors.New("missing the list of specs to run")
	}
	return log, nil
}

func isTruncated(err error) bool {
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	return ok && syntax.Error() == "unexpected end of JSON input"
}
