//go:build linux

package requests

import (
	"os"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestAFingerprintChangesWithEveryWrite(t *testing.T) {
	const dir, file = "/volumes/v", "/volumes/v/sub/rows"
	for name, c := range map[string]struct {
		use         func(n *fakeNode)
		want, isLog bool
	}{
		"a read":           {use: func(n *fakeNode) { n.text(file) }},
		"another volume":   {use: func(n *fakeNode) { n.write("/volumes/w/rows", "") }},
		"the same size":    {use: func(n *fakeNode) { n.write(file, "2") }, want: true},
		"a new file":       {use: func(n *fakeNode) { n.write(dir+"/.new", "") }, want: true},
		"a new log":        {use: func(n *fakeNode) { n.write(dir+"/app.log", "line") }, want: true, isLog: true},
		"a binary journal": {use: func(n *fakeNode) { n.write(dir+"/000003.log", "\x00") }, want: true},
		"a rename":         {use: func(n *fakeNode) { n.must(os.Rename(n.path(file), n.path(file+"2"))) }, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := newFakeNode(t)
			n.write(file, "1")
			n.write("/volumes/lost+found/file", "")
			n.do(agentapi.StepRecord.With(agentapi.Record{ID: "ID", Pristine: []string{dir}}))
			c.use(n)
			listed := n.do(agentapi.StepVolumes.With(agentapi.ListVolumes{Roots: []string{"/volumes", "/none"}, Measure: true}))
			now, proof := listed.Volumes[0], n.state().Proofs["ID"]
			expect(t, "changed", now.Fingerprint != proof.Pristine[dir], c.want)
			expect(t, "changed apart from logs", now.WithoutLogs != proof.WithoutLogs[dir], c.want && !c.isLog)
		})
	}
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
