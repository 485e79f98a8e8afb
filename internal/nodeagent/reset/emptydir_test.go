//go:build linux

package reset

import (
	"os"
	"path"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/agentapi"
)

func TestRestoreEmptyDir(t *testing.T) {
	type tree map[string]string
	dir := agentapi.EmptyDir(podA, "data")
	for name, c := range map[string]struct {
		saved, ofInit, want tree
		keepsAll, isPartial bool
	}{
		"the saved data replaces the init container's": {
			saved:  tree{"rows": "seed", "cache": "1"},
			ofInit: tree{"rows": "empty", "deleted": "1"},
			want:   tree{"rows": "seed", "cache": "1"},
		},
		"a file with the new address stays": {
			saved:  tree{"rows": "seed", "conf": "bind 10.0.0.1"},
			ofInit: tree{"conf": "bind 10.0.0.2"},
			want:   tree{"rows": "seed", "conf": "bind 10.0.0.2"},
		},
		"the application had edited it": {
			saved:     tree{"conf": "bind 10.0.0.1, leader a"},
			ofInit:    tree{"conf": "bind 10.0.0.2"},
			want:      tree{"conf": "bind 10.0.0.2"},
			isPartial: true,
		},
		"a certificate that may be published stays": {
			saved:    tree{"rows": "seed", "tls.crt": "old"},
			ofInit:   tree{"tls.crt": "new"},
			want:     tree{"rows": "seed", "tls.crt": "new"},
			keepsAll: true, isPartial: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			saved, n := newFakeNode(t), newFakeNode(t)
			for file, text := range c.saved {
				saved.write(path.Join(dir, "sub", file), text)
			}
			for file, text := range c.ofInit {
				n.write(path.Join(dir, "sub", file), text)
			}
			_, err := run(t.Context(), "tar", "-C", saved.Root, "-cf", n.path("/archive"), dir[1:])
			n.must(err)

			output := initOutput{oldAddresses: []string{"10.0.0.1"}, newAddresses: []string{"10.0.0.2"}, keepsAll: c.keepsAll}
			isComplete, err := n.restoreEmptyDir(t.Context(), dir, "/archive", output)
			n.must(err)
			got := tree{}
			for _, file := range n.names(dir + "/sub") {
				got[file] = n.text(dir, "sub", file)
			}
			expect(t, "files", got, c.want)
			expect(t, "complete", isComplete, !c.isPartial)
		})
	}
}

func TestAHoldBlocksOnlyAContainerThatHasNotStarted(t *testing.T) {
	const logs = "/var/log/pods/ns_p_" + string(podA)
	n := newFakeNode(t)
	n.write(logs+"/started/0.log", "line")
	seeds := []agentapi.Seed{{Pod: podA, Namespace: "ns", Name: "p", Held: []string{"started", "main"}}}
	n.do(agentapi.Request{Hold: seeds})
	if err := os.MkdirAll(n.path(logs, "main"), 0o755); err == nil {
		t.Error("the kubelet can create the log directory of a held container, want an error")
	}
	n.do(agentapi.Request{Unhold: seeds})
	n.must(os.MkdirAll(n.path(logs, "main"), 0o755))
	expect(t, "log", n.text(logs, "started/0.log"), "line")
}
