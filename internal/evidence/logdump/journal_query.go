package logdump

import (
	"fmt"
	"strconv"
	"time"
)

// JournalQuery selects entries from a node's journal.
type JournalQuery struct {
	// Units limits the entries to these systemd units. Empty means all units.
	Units []string
	// Since omits older entries. The zero value means no limit.
	Since time.Time
	// Follow keeps streaming new entries.
	Follow bool
	// Lines, if not nil, is the number of most recent entries to print. Do not combine it with
	// Since, because some versions of journalctl then print the oldest entries instead.
	Lines *int
}

// Args returns the journalctl command, which prints one line per entry with a UTC timestamp.
func (q JournalQuery) Args() []string {
	argv := []string{"journalctl", "--no-pager", "--quiet", "--utc", "--output=short-precise"}
	if !q.Since.IsZero() {
		seconds := float64(q.Since.UnixMicro()) / 1e6
		argv = append(argv, "--since=@"+strconv.FormatFloat(seconds, 'f', -1, 64))
	}
	if q.Follow {
		argv = append(argv, "--follow")
	}
	if q.Lines != nil {
		argv = append(argv, fmt.Sprintf("--lines=%d", *q.Lines))
	} else if q.Follow {
		argv = append(argv, "--no-tail")
	}
	for _, unit := range q.Units {
		argv = append(argv, "--unit="+unit)
	}
	return argv
}
