//go:build linux

package requests

import (
	"fmt"
	"maps"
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
				"/tmp/rows", "/etc/catalog", "/etc/hosts", "/run/state", "/var/cache/nginx/page", "/app/__pycache__/a.pyc",
				"/tmp/hsperfdata_root/1", "/tmp/server.pid", "/tmp/log", "/srv/access_log", "/srv/logs/today", "/srv/app.log.1",
			} {
				n.write(c.storedIn+file, "text")
			}
			n.write(c.storedIn+"/db/000003.log", "\x00")
			n.write("/proc/7/root/declared/table", "")
			n.write("/proc/7/root/declared/mounted/file", "")

			got := slices.Sorted(maps.Keys(n.writtenBy(process{pid: 7})))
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
		at   func(second int) digests
		want []string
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
			want: []string{"/wal"},
		},
		"restarted and written again": {isRestarted: true, at: constant(digests{"/rows": seed, "/new": "1"})},
		"written a moment later": {
			isRestarted: true,
			at:          func(second int) digests { return digests{"/rows": []string{"", seed}[min(second, 1)]} },
		},
		"restarted and empty": {
			isRestarted: true, at: constant(digests{"/rows": textMark + "empty"}), want: []string{"/rows"},
		},
		"restarted and gone": {isRestarted: true, at: constant(nil), want: []string{"/rows"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, saved := time.Now(), digests{"/rows": seed}
				record := fileRecord{Containers: []*containerFiles{{Pod: podA, Name: "c", Saved: saved, Started: saved}}}
				list := func(types.UID, string) digests { return c.at(int(time.Since(began).Seconds())) }
				kept := agentapi.CompareFiles{Kept: []types.UID{podA}}
				request := kept
				if c.isRestarted {
					request = agentapi.CompareFiles{Restarted: []types.UID{podA}}
				}
				var got []string
				for _, change := range record.compare(t.Context(), request, list) {
					got = append(got, change.Paths...)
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
