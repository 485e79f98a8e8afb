//go:build linux

package reset

import (
	"os"
	"path"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

type volumeFiles map[string]string

var dataDir = agentapi.EmptyDir(podA, "data")

// nodeWithVolume returns a node with files in dataDir, and with other files in the archive "/archive".
func nodeWithVolume(t *testing.T, current, saved volumeFiles) *fakeNode {
	t.Helper()
	source, n := newFakeNode(t), newFakeNode(t)
	for file, text := range saved {
		source.write(path.Join(dataDir, "sub", file), text)
	}
	for file, text := range current {
		n.write(path.Join(dataDir, "sub", file), text)
	}
	_, err := run(t.Context(), "tar", "-C", source.Root, "-cf", n.path("/archive"), dataDir[1:])
	n.must(err)
	return n
}

func TestAVolumeGetsAllOfItsDataOrNone(t *testing.T) {
	for _, tt := range []struct {
		name          string
		saved, ofInit volumeFiles
		initEnded     time.Time
		want          agentapi.Outcome
	}{
		{
			name:  "the saved data replaces the init container's",
			saved: volumeFiles{"rows": "seed", "index": "1"}, ofInit: volumeFiles{"rows": "empty", "deleted": "1"},
			want: agentapi.Restored,
		},
		{
			name:  "also in a pod that can write to the API",
			saved: volumeFiles{"rows": "seed", "index": "1"}, ofInit: volumeFiles{"rows": "empty"},
			initEnded: time.Now().Add(-time.Hour), want: agentapi.Restored,
		},
		{
			name:  "a certificate that only the init container wrote, and may have published",
			saved: volumeFiles{"tls.crt": "old"}, ofInit: volumeFiles{"tls.crt": "new"},
			initEnded: time.Now().Add(time.Hour), want: agentapi.Regenerated,
		},
		{
			name:  "a file with the new address",
			saved: volumeFiles{"rows": "seed", "conf": "bind 10.0.0.1"}, ofInit: volumeFiles{"conf": "bind 10.0.0.2"},
			want: agentapi.LeftNew,
		},
		{
			name:  "a file with a longer address",
			saved: volumeFiles{"rows": "seed"}, ofInit: volumeFiles{"conf": "peer 10.0.0.21"},
			want: agentapi.Restored,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := nodeWithVolume(t, tt.ofInit, tt.saved)
			seed := agentapi.Seed{
				Archives: map[string]string{dataDir: "/archive"}, Addresses: []string{"10.0.0.1"}, InitEnded: tt.initEnded,
			}

			outcome, err := n.restoreEmptyDir(t.Context(), dataDir, seed, []string{"10.0.0.2"})
			n.must(err)

			got, want := volumeFiles{}, tt.ofInit
			for _, file := range n.names(dataDir + "/sub") {
				got[file] = n.text(dataDir, "sub", file)
			}
			if tt.want == agentapi.Restored {
				want = tt.saved
			}
			expect(t, "outcome", outcome, tt.want)
			expect(t, "files", got, want)
		})
	}
}

func TestFindLostData(t *testing.T) {
	saved := volumeFiles{"conf": "bind 10.0.0.1", "member": "joined"}
	for _, tt := range []struct {
		name    string
		current volumeFiles
		want    []string
	}{
		{name: "only the address differs", current: volumeFiles{"conf": "bind 10.0.0.2", "member": "joined"}},
		{name: "a file is missing", current: volumeFiles{"conf": "bind 10.0.0.2"}, want: []string{dataDir}},
		{name: "a file differs", current: volumeFiles{"conf": "bind 10.0.0.2", "member": "new"}, want: []string{dataDir}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := nodeWithVolume(t, tt.current, saved)
			volume := agentapi.NewVolume{
				Dir: dataDir, Archive: "/archive", OldAddresses: []string{"10.0.0.1"}, NewAddresses: []string{"10.0.0.2"},
			}

			reply := n.do(agentapi.StepFindLostData.With([]agentapi.NewVolume{volume}))

			expect(t, "lost", reply.LostData, tt.want)
		})
	}
}

func TestAHoldBlocksOnlyAContainerThatHasNotStarted(t *testing.T) {
	const logs = "/var/log/pods/ns_p_" + string(podA)
	n := newFakeNode(t)
	n.write(logs+"/started/0.log", "line")
	seeds := []agentapi.Seed{{Pod: podA, Namespace: "ns", Name: "p", Held: []string{"started", "main"}}}
	n.do(agentapi.StepHold.With(seeds))
	if err := os.MkdirAll(n.path(logs, "main"), 0o755); err == nil {
		t.Error("the kubelet can create the log directory of a held container, want an error")
	}
	n.do(agentapi.StepUnhold.With(seeds))
	n.must(os.MkdirAll(n.path(logs, "main"), 0o755))
	expect(t, "log", n.text(logs, "started/0.log"), "line")
}
