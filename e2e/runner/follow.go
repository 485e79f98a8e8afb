package runner

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// follower parses the Ginkgo output of a suite that does not stream events, and reports progress to
// the Watch. It is for display only; the results come from Ginkgo's final report.
type follower struct {
	planned map[string]bool
	serial  bool // with one process, Ginkgo prints each name when the spec starts
	tell    func(event.Event)

	rest  []byte       // incomplete last line
	ended *event.Event // End event that is waiting for its spec name
	begun string
}

// followTick is the log polling interval.
const followTick = time.Second

// followLog tails the suite's log from the given offset until stop is called. It reports nothing
// once the suite streams its own events.
func (r *run) followLog(what round, from int64) (stop func()) {
	r.followed = map[string]bool{}
	f := follower{planned: map[string]bool{}, serial: what.procs == 1, tell: func(e event.Event) {
		if r.heard.Load() {
			return
		}
		if e.Kind == event.End {
			r.followed[e.Spec] = true
		}
		r.Watch.Event(r.Cluster, e)
	}}
	for _, name := range what.Names() {
		f.planned[name] = true
	}
	ctx, cancel := context.WithCancel(context.Background())
	var group sync.WaitGroup
	group.Go(func() { f.follow(ctx, filepath.Join(r.Dir, LogFile), from) })
	return func() {
		cancel()
		group.Wait()
	}
}

// follow tails the log from the given offset until ctx is done.
func (f *follower) follow(ctx context.Context, path string, from int64) {
	file, err := os.Open(path)
	if err != nil {
		return // no log to follow
	}
	defer file.Close()
	if _, err := file.Seek(from, io.SeekStart); err != nil {
		return
	}
	for wait.For(ctx, followTick) {
		_, _ = io.Copy(f, file) // read the new output
	}
}

// Write parses the complete lines in part and buffers the rest.
func (f *follower) Write(part []byte) (int, error) {
	f.rest = append(f.rest, part...)
	for {
		line, rest, ok := bytes.Cut(f.rest, []byte("\n"))
		if !ok {
			return len(part), nil
		}
		f.rest = rest
		f.line(string(line))
	}
}

// endLine matches the line that Ginkgo prints when a spec finishes: "• [FAILED] [1.234 seconds]".
var endLine = regexp.MustCompile(`^(?:•|S) (?:\[([A-Z]+)\] )?\[([0-9.]+) seconds\]$`)

func (f *follower) line(line string) {
	if m := endLine.FindStringSubmatch(line); m != nil {
		state := strings.ToLower(m[1])
		if state == "" {
			state = "passed"
		}
		seconds, _ := strconv.ParseFloat(m[2], 64)
		f.ended = &event.Event{Time: time.Now(), Kind: event.End, State: state, Seconds: seconds}
		if state != "passed" {
			f.ended.Message = "see " + LogFile
		}
		return
	}
	name := f.name(line)
	switch {
	case f.ended != nil:
		// In a serial run, Ginkgo prints the name of a passing spec only at its start.
		if f.ended.Spec = name; name == "" {
			f.ended.Spec = f.begun
		}
		if f.ended.Spec != "" {
			f.tell(*f.ended)
		}
		f.ended, f.begun = nil, ""
	case f.serial && name != "" && name != f.begun:
		f.begun = name
		f.tell(event.Event{Time: time.Now(), Kind: event.Start, Proc: 1, Spec: name})
	}
}

// name returns the planned spec named by a line of the form "container [It] leaf [label, ...]", or
// "".
func (f *follower) name(line string) string {
	line = strings.Replace(line, " [It] ", " ", 1)
	for line != "" && !f.planned[line] {
		line = line[:max(0, strings.LastIndex(line, " ["))]
	}
	return line
}
