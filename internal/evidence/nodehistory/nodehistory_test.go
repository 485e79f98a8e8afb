//go:build linux

package nodehistory

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// node runs the script's functions on directories of this host.
type node struct {
	t                    *testing.T
	history, checkpoints string
}

func newNode(t *testing.T) node {
	t.Helper()
	return node{t: t, history: filepath.Join(t.TempDir(), "history"), checkpoints: t.TempDir()}
}

func (n node) call(args ...string) []byte {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "bash", append([]string{"-c", script + `"$@"`, "kluster"}, args...)...)
	cmd.Env = append(os.Environ(), "LC_ALL=C", "HISTORY="+n.history, "CHECKPOINTS="+n.checkpoints)
	out, err := cmd.Output()
	if err != nil {
		n.t.Fatalf("%s: %v", args[0], err)
	}
	return out
}

func (n node) read() History {
	n.t.Helper()
	before := time.Now()
	out := n.call("read_history")
	h, err := parse(out, before.Truncate(time.Microsecond), time.Now())
	if err != nil {
		n.t.Fatal(err)
	}
	return h
}

func (n node) write(file, text string, modified time.Time) {
	n.t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		n.t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
	if err := os.Chtimes(file, modified, modified); err != nil {
		n.t.Fatal(err)
	}
}

func TestNodeOfAnOlderRelease(t *testing.T) {
	n, saved := newNode(t), time.Unix(1767323045, 5000)
	if h := n.read(); h.Recording || !h.Began.IsZero() || len(h.Entries) > 0 || h.Ahead != 0 {
		t.Errorf("without a checkpoint: %+v", h)
	}
	n.write(filepath.Join(n.checkpoints, "created.checkpoint"), "", saved.Add(-time.Hour))
	n.write(filepath.Join(n.checkpoints, "newer.checkpoint"), "", saved)
	n.call("note_disruption", `{"text":"kluster restart"}`)
	if h := n.read(); h.Recording || !h.Began.Equal(saved) || len(h.Entries) != 1 || h.Entries[0].Disruption.Text != "kluster restart" {
		t.Errorf("with checkpoints and a note: %+v", h)
	}
	if got := n.read().Reset; !got.IsZero() {
		t.Errorf("got a reset at %v, want none", got)
	}
}

func TestHistoryBeginsAtTheLastReset(t *testing.T) {
	n, old := newNode(t), time.Unix(1767323045, 0)
	const entry = `{"time":1767323045,"dropped":"x"}` + "\n"
	for _, name := range []string{history.RecordingFile, history.ResetFile, history.JournalFile, history.JournalFile + history.Older, history.DeletedFile, history.LogsDir + "/x_p_1/c/0.log"} {
		n.write(filepath.Join(n.history, name), entry, old)
	}
	if h := n.read(); !h.Recording || !h.Began.Equal(old) || !h.Reset.Equal(old) || len(h.Entries) != 2 {
		t.Errorf("got %+v, want 2 entries since %v", h, old)
	}
}

func TestReadDeletedSince(t *testing.T) {
	n := newNode(t)
	const line = `{"time":%s,"deleted":{"revision":%d}}` + "\n"
	n.write(filepath.Join(n.history, history.DeletedFile+history.Older), fmt.Sprintf(line+line, "1767323044.9", 1, "1767323045", 2), time.Now())
	n.write(filepath.Join(n.history, history.DeletedFile), fmt.Sprintf(line, "1767323046.25", 3), time.Now())
	got := history.Parse(n.call("read_deleted", "1767323045"))
	if len(got) != 2 || got[0].Deleted.Revision != 2 || got[1].Deleted.Revision != 3 {
		t.Errorf("entries = %+v", got)
	}
}

func TestClockOfAVM(t *testing.T) {
	before := time.Unix(1767323045, 0)
	after := before.Add(2 * time.Second)
	for now, want := range map[int64]time.Duration{1767323046: 0, 1767323047 - 7200: -2 * time.Hour, 1767323047 + 60: time.Minute} {
		h, err := parse(fmt.Appendf(nil, `{"now":%d}`, now), before, after)
		if err != nil || h.Ahead != want {
			t.Errorf("at %d, the node is ahead by %v, %v; want %v", now, h.Ahead, err, want)
		}
	}
}

func TestEveryNodeKnowsTheTimeOfTheCheckpoint(t *testing.T) {
	n, saved := newNode(t), time.Unix(1767323045, 0)
	n.write(filepath.Join(n.checkpoints, "config/ID/index"), "", saved)
	if got := n.read().Began; !got.Equal(saved) {
		t.Errorf("got a history since %v, want %v", got, saved)
	}
}
