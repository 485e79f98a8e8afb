//go:build linux

package requests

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

func TestAVolumeKeepsWhatItsContainersWrote(t *testing.T) {
	now := time.Now()
	// The saved files are from now, so these are when the init containers have run.
	before, meanwhile, after := now.Add(-time.Hour), now.Add(-time.Minute), now.Add(time.Hour)
	database, certificate := volumeFiles{"rows": "seed"}, volumeFiles{"tls.crt": "old"}
	for _, tt := range []struct {
		name          string
		saved, ofInit volumeFiles
		initStarted   time.Time
		publication   agentapi.Publication
		want          agentapi.Outcome
		// wantFiles defaults to saved.
		wantFiles volumeFiles
	}{
		{
			name: "data that is newer than the init container", saved: database, ofInit: volumeFiles{"rows": "", "deleted": "1"},
			initStarted: before, publication: agentapi.Published, want: agentapi.Restored,
		},
		{
			name: "data that an earlier reset has restored", saved: database, ofInit: volumeFiles{"rows": ""},
			initStarted: after, publication: agentapi.Published, want: agentapi.Restored,
		},
		{
			name: "data that the init container touched after a reboot", saved: database, ofInit: volumeFiles{"rows": ""},
			initStarted: meanwhile, want: agentapi.Restored,
		},
		{
			name: "a file that the init container does not write again", saved: database, ofInit: volumeFiles{"tls.crt": "new"},
			initStarted: meanwhile, publication: agentapi.Published, want: agentapi.Restored,
		},
		{
			name: "no times", saved: certificate, ofInit: volumeFiles{"tls.crt": "new"},
			publication: agentapi.Published, want: agentapi.Restored,
		},
		{
			name: "a published certificate", saved: certificate, ofInit: volumeFiles{"tls.crt": "new"},
			initStarted: meanwhile, publication: agentapi.Published, want: agentapi.Regenerated, wantFiles: volumeFiles{"tls.crt": "new"},
		},
		{
			name: "a certificate that may be published", saved: certificate, ofInit: volumeFiles{"tls.crt": "new"},
			initStarted: meanwhile, publication: agentapi.MayPublish, wantFiles: volumeFiles{"tls.crt": "new"},
		},
		{
			name: "only a configuration", saved: volumeFiles{"conf": "id 1 at 10.0.0.1"}, ofInit: volumeFiles{"conf": "id 2 at 10.0.0.2"},
			initStarted: meanwhile, want: agentapi.Regenerated, wantFiles: volumeFiles{"conf": "id 2 at 10.0.0.2"},
		},
		{
			name: "data next to the address", saved: volumeFiles{"rows": "seed", "conf": "bind 10.0.0.1"}, ofInit: volumeFiles{"conf": "bind 10.0.0.2"},
			initStarted: before, want: agentapi.Restored, wantFiles: volumeFiles{"rows": "seed", "conf": "bind 10.0.0.2"},
		},
		{
			name: "data in the file with the address", saved: volumeFiles{"conf": "bind 10.0.0.1 joined"}, ofInit: volumeFiles{"conf": "bind 10.0.0.2"},
			initStarted: before, want: agentapi.Stale,
		},
		{
			name: "a longer address", saved: volumeFiles{"conf": "old"}, ofInit: volumeFiles{"conf": "peer 10.0.0.21"},
			initStarted: meanwhile, want: agentapi.Restored,
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := nodeWithVolume(t, tt.ofInit, tt.saved)
			seed := agentapi.Seed{
				Archives: map[string]string{dataDir: "/archive"}, Addresses: []string{"10.0.0.1"}, Publication: tt.publication,
				InitStarted: tt.initStarted, InitEnded: tt.initStarted.Add(30 * time.Minute),
			}

			filled, err := seeder{n.Node}.restoreAll(t.Context(), seed, []string{"10.0.0.2"})
			n.must(err)

			got, want := volumeFiles{}, tt.saved
			for _, file := range n.names(dataDir + "/sub") {
				got[file] = n.text(dataDir, "sub", file)
			}
			if tt.wantFiles != nil {
				want = tt.wantFiles
			}
			expect(t, "outcome", filled.Outcomes[dataDir], tt.want)
			expect(t, "is undecided", filled.IsUndecided, tt.want == "")
			expect(t, "files", got, want)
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
