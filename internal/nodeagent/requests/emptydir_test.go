//go:build linux

package requests

import (
	"cmp"
	"os"
	"path"
	"testing"

	"k8s.io/client-go/util/cert"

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

func TestAVolumeComesBackWhole(t *testing.T) {
	withData := func(conf string) volumeFiles { return volumeFiles{"rows": "seed", "conf": conf} }
	certificate, _, err := cert.GenerateSelfSignedCertKey("10.0.0.12", nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name          string
		saved, ofInit volumeFiles
		want          agentapi.Outcome
		// wantConf is the content of "conf", if that is not the saved one.
		wantConf string
	}{
		{name: "the same output", saved: withData("a"), ofInit: volumeFiles{"rows": "", "conf": "a"}, want: agentapi.Restored},
		{name: "other output", saved: withData("a"), ofInit: volumeFiles{"conf": "b"}, want: agentapi.Replaced},
		{name: "a deleted file", saved: withData("a"), ofInit: volumeFiles{"deleted": "1"}, want: agentapi.Replaced},
		{
			name: "the address", saved: withData("10.0.0.1 and 10.0.0.1, not 10.0.0.11"),
			ofInit: volumeFiles{"conf": "10.0.0.12 and 10.0.0.12, not 10.0.0.11"},
			want:   agentapi.Restored, wantConf: "10.0.0.12 and 10.0.0.12, not 10.0.0.11",
		},
		{
			name: "other spellings", saved: withData("ip-10-0-0-1 ip_10_0_0_1 1.0.0.10.in-addr.arpa 0x0a000001 fd00--1"),
			ofInit: volumeFiles{"conf": "ip-10-0-0-12 ip_10_0_0_12 12.0.0.10.in-addr.arpa 0x0a00000c fd00--c"},
			want:   agentapi.Restored, wantConf: "ip-10-0-0-12 ip_10_0_0_12 12.0.0.10.in-addr.arpa 0x0a00000c fd00--c",
		},
		{name: "data in the file with the address", saved: withData("10-0-0-1 joined"), ofInit: volumeFiles{"conf": "10-0-0-12"}, want: agentapi.Stale},
		{name: "a certificate for the address", saved: withData("old"), ofInit: volumeFiles{"conf": string(certificate)}, want: agentapi.Stale},
		{name: "a longer address", saved: withData("old"), ofInit: volumeFiles{"conf": "peer 10.0.0.121"}, want: agentapi.Replaced},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n := nodeWithVolume(t, tt.ofInit, tt.saved)
			moves := movesOf([]string{"10.0.0.1", "fd00::1"}, []string{"10.0.0.12", "fd00::c"})

			outcome, err := n.restoreEmptyDir(t.Context(), dataDir, "/archive", moves)
			n.must(err)

			got := volumeFiles{}
			for _, file := range n.names(dataDir + "/sub") {
				got[file] = n.text(dataDir, "sub", file)
			}
			expect(t, "outcome", outcome, tt.want)
			expect(t, "files", got, withData(cmp.Or(tt.wantConf, tt.saved["conf"])))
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
