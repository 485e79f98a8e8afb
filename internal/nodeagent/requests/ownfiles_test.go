//go:build linux

package requests

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestOnlyDataOutsideVolumesIsListed(t *testing.T) {
	volume := "/volumes/" + strings.Repeat("a", 64)
	for name, c := range map[string]struct{ upperDir, storedIn, volumeRoot string }{
		"containerd": {upperDir: "/layer", storedIn: "/layer", volumeRoot: "/containers/c" + volume},
		"Docker Engine with many layers": {
			upperDir: "id/diff", storedIn: "/var/lib/docker/overlay2/id/diff", volumeRoot: "/docker" + volume + "/_data",
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFakeNode(t)
			n.write("/proc/7/mountinfo", strings.Join([]string{
				"1 0 0:1 / / rw - overlay overlay rw,lowerdir=/l,upperdir=" + c.upperDir + ",workdir=/w",
				"2 1 8:1 " + c.volumeRoot + " /declared rw - ext4 /dev/a rw",
				"3 1 8:1 " + volume + "/_data/lib/kubelet/pods/p/etc-hosts /etc/hosts rw - ext4 /dev/a rw",
				"4 2 8:1 " + volume + "/_data/lib/kubelet/pods/p/volumes/v /declared/mounted rw - ext4 /dev/a rw",
			}, "\n"))
			for _, file := range []string{
				"/tmp/rows", "/etc/catalog", "/etc/hosts", "/etc/mtab", "/run/state", "/var/cache/nginx/page", "/app/__pycache__/a.pyc",
				"/tmp/hsperfdata_root/1", "/tmp/server.pid", "/tmp/log", "/srv/access_log", "/srv/logs/today", "/srv/app.log.1",
			} {
				n.write(c.storedIn+file, "text")
			}
			n.write(c.storedIn+"/db/000003.log", "\x00")
			n.write("/proc/7/root/declared/table", "")
			n.write("/proc/7/root/declared/mounted/file", "")

			written, _ := describe(n.treesSeenBy(process{pid: 7}))
			got := slices.Sorted(maps.Keys(written))
			expect(t, "files", got, []string{"/db/000003.log", "/declared/table", "/etc/catalog", "/tmp/rows"})
		})
	}
}

func TestCompareFiles(t *testing.T) {
	const seed = textMark + "seed"
	constant := func(files digests) func(int) digests { return func(int) digests { return files } }
	for name, c := range map[string]struct {
		isRestarted bool
		// at returns the container's files in each second.
		at       func(second int) digests
		want     []string
		wantBusy bool
	}{
		"kept and unchanged": {at: constant(digests{"/rows": seed})},
		"a test's write":     {at: constant(digests{"/rows": textMark + "more"}), want: []string{"/rows"}},
		"a test's new file":  {at: constant(digests{"/rows": seed, "/new": "1"}), want: []string{"/new"}},
		"a test's deletion":  {at: constant(digests{}), want: []string{"/rows"}},
		"a heartbeat": {
			at: func(second int) digests { return digests{"/rows": seed, "/beat": fmt.Sprint(textMark, second/10)} },
		},
		"a journal that keeps growing": {
			at:   func(second int) digests { return digests{"/rows": seed, "/wal": fmt.Sprint(second)} },
			want: []string{"/wal"}, wantBusy: true,
		},
		"restarted and written again": {isRestarted: true, at: constant(digests{"/rows": seed, "/new": "1"})},
		"written a moment later": {
			isRestarted: true,
			at:          func(second int) digests { return digests{"/rows": []string{"", seed}[min(second, 1)]} },
		},
		"restarted and empty": {
			isRestarted: true, at: constant(digests{"/rows": textMark + "empty"}), want: []string{"/rows"},
		},
		"restarted, with a heartbeat": {
			isRestarted: true, at: func(second int) digests { return digests{"/rows": fmt.Sprint(textMark, second/10)} },
		},
		"restarted and gone": {isRestarted: true, at: constant(nil), want: []string{"/rows"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, saved := time.Now(), digests{"/rows": seed}
				record := fileRecord{Containers: []*containerFiles{{Pod: podA, Name: "c", Saved: saved, Started: saved}}}
				list := func(*containerFiles) digests { return c.at(int(time.Since(began).Seconds())) }
				kept := agentapi.CompareFiles{Kept: []types.UID{podA}}
				request := kept
				if c.isRestarted {
					request = agentapi.CompareFiles{Restarted: []types.UID{podA}}
				}
				var got []string
				for _, change := range record.compare(t.Context(), request, list) {
					got = append(got, change.Paths...)
					expect(t, "are busy", change.AreBusy, c.wantBusy)
				}
				expect(t, "paths", got, c.want)

				if c.isRestarted && c.want != nil && c.at(0) != nil { // as after a reset during a lease
					later := record.compare(t.Context(), kept, list)
					expect(t, "containers that still differ", len(later), 1)
				}
				if c.want == nil { // the next comparison does not wait
					again := time.Now()
					expect(t, "later changes", record.compare(t.Context(), kept, list), nil)
					expect(t, "their time", time.Since(again), 0)
				}
			})
		})
	}
}

func TestAFileFromTheStartIsBackIfItIsWrittenAgain(t *testing.T) {
	const file = "/tmp/certs12/tls.crt"
	ready, rewritten := time.Unix(100, 0), digests{file: textMark + "996 2"}
	for _, tt := range []struct {
		name string
		// created and changed are the times of the saved file, in milliseconds since the pod became Ready.
		created, changed time.Duration
		now              digests
		wantLost         bool
	}{
		{name: "a new certificate", created: -900, changed: -100, now: rewritten},
		{name: "in a pod without a probe", created: 1200, changed: 1204, now: rewritten},
		{name: "in another temporary directory", now: digests{"/tmp/certs345/tls.crt": textMark + "1000 2"}},
		{name: "it is much smaller", now: digests{file: textMark + "10 2"}, wantLost: true},
		{name: "it is missing", now: digests{}, wantLost: true},
		{name: "it was seeded at once", created: 100, changed: 500, now: rewritten, wantLost: true},
		{name: "it was replaced later", created: 3000, changed: 3000, now: rewritten, wantLost: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			times := fileTimes{created: ready.Add(tt.created * time.Millisecond), changed: ready.Add(tt.changed * time.Millisecond)}
			c := containerFiles{Saved: digests{file: textMark + "1000 1"}, Startup: startupFiles(map[string]fileTimes{file: times}, ready)}
			expect(t, "is lost", len(c.lacking(tt.now)) > 0, tt.wantLost)
		})
	}
}

func TestTheLinkThatCRIOAddsIsNotLostInASwap(t *testing.T) {
	c := containerFiles{Saved: digests{"/etc/mtab": "link /proc/mounts"}}
	expect(t, "lost files", c.lacking(digests{}), nil)
}

func TestARestartProvesWhetherFilesComeBack(t *testing.T) {
	n := newFakeNode(t)
	n.must(n.writeProof("ID", agentapi.Proof{Pods: map[types.UID]agentapi.SavedPod{
		podA: {HasFiles: true}, podB: {HasFiles: true}, "kept": {HasFiles: true},
	}}))

	request := agentapi.CompareFiles{ID: "ID", Restarted: []types.UID{podA, podB}}
	n.must(ownFiles{n.Node}.noteRestarts(request, []agentapi.FileChange{{Pod: podB}}))

	expect(t, "pods", n.proofs()["ID"].Pods, map[types.UID]agentapi.SavedPod{podA: {}, podB: {HasFiles: true}, "kept": {HasFiles: true}})
}

func TestOnlyOldProofsOfSnapshotsArePruned(t *testing.T) {
	n := newFakeNode(t)
	want := []string{"CHECKPOINT"}
	for i := range maxSnapshotProofs + 2 {
		want = append(want, fmt.Sprintf("%s%02d", agentapi.SnapshotProofPrefix, i))
	}
	for i, id := range want {
		n.must(n.writeProof(id, agentapi.Proof{}))
		n.must(os.Chtimes(n.path(storeDir, id), time.Time{}, time.Unix(int64(i+1), 0)))
	}

	n.must(n.pruneSnapshotProofs())

	expect(t, "proofs", n.names(storeDir), slices.Delete(want, 1, 3))
}

// Later releases must keep reading version 1.
func TestFileRecordVersion1(t *testing.T) {
	n := newFakeNode(t)
	n.write("/files.json", `{"version": 1, "containers": [
		{"pod": "p", "name": "c", "saved": {"/a": "1"}, "started": {"/a": "2"}, "busy": ["/b"]}]}`)
	var got fileRecord
	n.must(files.ReadJSON(n.path("/files.json"), &got))
	expect(t, "record", got, fileRecord{Version: ownFilesVersion, Containers: []*containerFiles{
		{Pod: "p", Name: "c", Saved: digests{"/a": "1"}, Started: digests{"/a": "2"}, Busy: []string{"/b"}},
	}})
}
