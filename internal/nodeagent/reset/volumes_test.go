//go:build linux

package reset

import (
	"os"
	"testing"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/cluster/agentapi"
)

func TestAFingerprintChangesWithEveryWrite(t *testing.T) {
	const dir, file = "/volumes/v", "/volumes/v/sub/rows"
	for name, c := range map[string]struct {
		use  func(n *fakeNode)
		want bool
	}{
		"a read":         {use: func(n *fakeNode) { n.text(file) }},
		"another volume": {use: func(n *fakeNode) { n.write("/volumes/w/rows", "") }},
		"the same size":  {use: func(n *fakeNode) { n.write(file, "2") }, want: true},
		"a new file":     {use: func(n *fakeNode) { n.write(dir+"/.new", "") }, want: true},
		"a rename":       {use: func(n *fakeNode) { n.must(os.Rename(n.path(file), n.path(file+"2"))) }, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFakeNode(t)
			n.write(file, "1")
			n.write("/volumes/lost+found/file", "")
			n.do(agentapi.Request{Record: &agentapi.Record{ID: "ID", Pristine: []string{dir}}})
			c.use(n)
			listed := n.do(agentapi.Request{Volumes: &agentapi.ListVolumes{Roots: []string{"/volumes", "/none"}, Measure: true}})
			expect(t, "changed", listed.Volumes[0].Fingerprint != n.state().Proofs["ID"].Pristine[dir], c.want)
		})
	}
}

func TestOnlyASeededEmptyDirIsRemoved(t *testing.T) {
	seeded, other := agentapi.EmptyDir(podA, "data"), agentapi.EmptyDir(podB, "data")
	saved, n := newFakeNode(t), newFakeNode(t)
	saved.write(seeded+"/rows", "seed")
	n.write(other+"/rows", "mine")
	_, err := run(t.Context(), "tar", "-C", saved.Root, "-cf", n.path("/archive"), seeded[1:])
	n.must(err)

	n.do(agentapi.Request{Seed: []agentapi.Seed{{Dir: seeded, Archive: "/archive"}}})
	expect(t, "files", n.names(seeded), []string{"rows"})
	expect(t, "rows", n.text(seeded, "rows"), "seed")

	listed := n.do(agentapi.Request{Release: &agentapi.Release{Pods: []types.UID{podA, podB}}, Volumes: &agentapi.ListVolumes{}})
	expect(t, "left", listed.Volumes, []agentapi.Volume{{Dir: other, Pod: podB}})
}

// Later releases must keep reading version 1.
func TestOnlyAKnownProofIsRead(t *testing.T) {
	n := newFakeNode(t)
	n.write(storeDir+"/known/proof.json", `{"version": 1, "containers": {"c": {"address": "a:1", "timeout": 3}},
		"images": {"tag": "id"}, "pristine": {"/v": "1"}, "started": {"/v": "2"}}`)
	n.write(storeDir+"/newer/proof.json", `{"version": 2}`)
	n.write(storeDir+"/cut/proof.json", `{"version": 1`)
	expect(t, "proofs", n.state().Proofs, map[string]agentapi.Proof{"known": {
		Version:    1,
		Containers: map[string]*agentapi.Probe{"c": {Address: "a:1", Timeout: 3}},
		Images:     map[string]string{"tag": "id"},
		Pristine:   map[string]string{"/v": "1"},
		Started:    map[string]string{"/v": "2"},
	}})
}
