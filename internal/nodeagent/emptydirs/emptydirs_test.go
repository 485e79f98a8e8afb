//go:build linux

package emptydirs

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// pod acts on the volume of a node in a directory.
type pod struct {
	t      *testing.T
	root   string
	volume Volume
}

func newPod(t *testing.T) pod {
	t.Helper()
	root := t.TempDir()
	p := pod{t: t, root: root, volume: Volume(root + agentapi.EmptyDir("p", "data"))}
	p.must(os.MkdirAll(string(p.volume), 0o755))
	p.must(os.MkdirAll(p.volume.StateDir(), 0o755))
	return p
}

func (p pod) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// tick returns a time that is after all changes so far, and before all later ones. The kernel's clock for files
// advances in steps.
func (p pod) tick() time.Time {
	p.t.Helper()
	fileTime := func() time.Time {
		file := filepath.Join(p.root, "clock")
		p.must(os.WriteFile(file, []byte("tick"), 0o600))
		var stat unix.Stat_t
		p.must(unix.Lstat(file, &stat))
		return time.Unix(stat.Ctim.Unix())
	}
	advance := func(from time.Time) time.Time {
		for {
			if now := fileTime(); now.After(from) {
				return now
			}
		}
	}
	middle := advance(fileTime())
	advance(middle)
	return middle
}

// write keeps an old modification time, as "cp -a" and tar do.
func (p pod) write(name string) {
	p.t.Helper()
	file := filepath.Join(string(p.volume), name)
	p.must(os.WriteFile(file, []byte("text"), 0o600))
	p.must(os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)))
}

func (p pod) runInit(names ...string) {
	p.t.Helper()
	started := p.tick()
	for _, name := range names {
		p.write(name)
	}
	p.must(p.volume.NoteInit(started, p.tick()))
}

func (p pod) remove(name string) { p.must(os.Remove(filepath.Join(string(p.volume), name))) }

func (p pod) reboot() { p.must(Preserve(p.root)) }

func TestOnlyInitContainersHaveWritten(t *testing.T) {
	for _, tt := range []struct {
		name string
		// after follows a run of the init containers that has written "ca".
		after func(pod)
		want  bool
	}{
		{name: "nothing else", after: func(pod) {}, want: true},
		{name: "a new file", after: func(p pod) { p.write("rows") }},
		{name: "a changed file", after: func(p pod) { p.write("ca") }},
		{name: "a deleted file", after: func(p pod) { p.remove("ca") }},
		{name: "a reboot", after: func(p pod) { p.reboot(); p.runInit("ca") }, want: true},
		{name: "a reboot that leaves the file alone", after: func(p pod) { p.reboot(); p.runInit() }, want: true},
		{name: "data that is touched after a reboot", after: func(p pod) { p.write("ca"); p.reboot(); p.runInit("ca") }},
		{name: "data, and a new sandbox", after: func(p pod) { p.write("rows"); p.runInit("ca") }},
		{name: "restored data", after: func(p pod) { p.must(p.volume.MarkUsed()); p.runInit("ca") }},
		{
			name:  "a reboot that empties the volume",
			after: func(p pod) { p.must(p.volume.MarkUsed()); p.remove("ca"); p.reboot(); p.runInit("ca") },
			want:  true,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p := newPod(t)
			p.runInit("ca")

			tt.after(p)

			if got := p.volume.IsInitOnly(); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestAVolumeWithoutARecordIsUsed(t *testing.T) {
	p := newPod(t)
	p.write("rows")
	p.reboot()
	if p.volume.IsInitOnly() {
		t.Error("before any run of init containers: got true, want false")
	}

	p.runInit("ca")
	if p.volume.IsInitOnly() {
		t.Error("with a file that is older than the first recorded run: got true, want false")
	}
}
