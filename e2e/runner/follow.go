package runner

import (
	"bytes"
	"cmp"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/base/status"
)

// follower parses Ginkgo's output and reports progress to Options.Watch, for suites that do not
// stream events. It is for display only; the results come from Ginkgo's final report.
type follower struct {
	planned sets.Set[string]
	serial  bool // with one process, Ginkgo prints each name when the spec starts
	tell    func(event.Event)

	rest  []byte       // incomplete last line
	ended *event.Event // result of a spec whose name has not been parsed yet
	begun string
}

// followTick is the log polling interval.
const followTick = time.Second

// followLog reports progress by tailing the suite's log from the given offset, until stop is
// called. If the suite starts sending events over the socket, the log is ignored.
func (r *run) followLog(rnd round, from int64) (stop func()) {
	r.followed = map[string]bool{}
	f := follower{planned: sets.New(rnd.Names()...), serial: rnd.procs == 1, tell: func(e event.Event) {
		if r.streaming.Load() {
			return
		}
		if e.Kind == event.End {
			r.followed[e.Spec] = true
		}
		r.Watch.Event(r.Cluster, e)
	}}
	log, err := os.Open(filepath.Join(r.Dir, LogFile))
	if err != nil {
		return func() {} // ignore the error: only the progress display needs the log
	}
	unread := io.NewSectionReader(log, from, math.MaxInt64-from)
	stopPolling := status.Every(followTick, func() { _, _ = io.Copy(&f, unread) })
	return func() {
		stopPolling()
		log.Close()
	}
}

// Write parses complete lines and buffers an incomplete last line.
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
		state := cmp.Or(strings.ToLower(m[1]), "passed")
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
		f.ended.Spec = cmp.Or(name, f.begun)
		if f.ended.Spec != "" {
			f.tell(*f.ended)
		}
		f.ended, f.begun = nil, ""
	case f.serial && name != "" && name != f.begun:
		f.begun = name
		f.tell(event.Event{Time: time.Now(), Kind: event.Start, Proc: 1, Spec: name})
	}
}

// name extracts a planned spec's name from a line of the form "container [It] leaf [label, ...]".
// It returns "" if the line names no planned spec.
func (f *follower) name(line string) string {
	line = strings.Replace(line, " [It] ", " ", 1)
	for line != "" && !f.planned.Has(line) {
		line = line[:max(0, strings.LastIndex(line, " ["))]
	}
	return line
}
