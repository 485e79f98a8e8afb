package localvolume

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

const root = "/var/local-path-provisioner/"

// fakeNode lists the directories in dirs, and records what is frozen and thawed.
type fakeNode struct {
	provider.Provider
	mu     sync.Mutex
	dirs   []string
	frozen []string
}

func (n *fakeNode) Exec(_ context.Context, _ string, cmd provider.Command) error {
	if !slices.Contains(cmd.Env, "SCRIPT="+freezeScript) {
		var reply agentapi.Reply
		for _, dir := range n.dirs {
			reply.Volumes = append(reply.Volumes, agentapi.Volume{Dir: dir})
		}
		return json.NewEncoder(cmd.Stdout).Encode(reply)
	}
	names := cmd.Args[4:]
	n.mu.Lock()
	n.frozen = append(n.frozen, names...)
	n.mu.Unlock()
	fmt.Fprintln(cmd.Stdout, "frozen")
	_, err := io.Copy(io.Discard, cmd.Stdin)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frozen = slices.DeleteFunc(n.frozen, func(name string) bool { return slices.Contains(names, name) })
	return err
}

func TestCaptureIncludesAVolumeThatIsProvisionedMeanwhile(t *testing.T) {
	for freeze, want := range map[bool][]string{
		true:  {"early, with [early late] frozen", "etcd, with [early] frozen", "late, with [early late] frozen"},
		false: {"early, with [] frozen", "etcd, with [] frozen", "late, with [] frozen"},
	} {
		node := &fakeNode{dirs: []string{root + "early", root + "mounted"}}
		var copies []string
		record := func(what string) {
			node.mu.Lock()
			defer node.mu.Unlock()
			copies = append(copies, fmt.Sprintf("%s, with %v frozen", what, node.frozen))
		}
		env := &cluster.Env{Provider: node, Reporter: status.Discard}
		copied, err := Capture{
			Nodes: []cluster.Node{{Env: env, Node: provider.Node{ID: "a"}}}, Freeze: freeze,
			IsHostMount: func(v Volume) bool { return v.Dir == root+"mounted" },
			CopyEtcd: func(context.Context) error {
				node.dirs = append(node.dirs, root+"late")
				record("etcd")
				return nil
			},
			CopyVolume: func(_ context.Context, v Volume) error {
				record(filepath.Base(v.Dir))
				return nil
			},
		}.Run(t.Context(), env)

		if err != nil || len(copied) != 2 || len(node.frozen) > 0 {
			t.Errorf("freeze %t: returned %v, %v, and left %q frozen", freeze, copied, err, node.frozen)
		}
		slices.Sort(copies)
		if diff := cmp.Diff(want, copies); diff != "" {
			t.Errorf("freeze %t (-want +got):\n%s", freeze, diff)
		}
	}
}

func TestRestoreReplacesAVolumeOnlyWithAWholeArchive(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "volume")
	write := func(name, text string) {
		t.Helper()
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	call := func(stdin []byte, args ...string) ([]byte, error) {
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-c", script(), "volume"}, args...)...)
		cmd.Stdin = bytes.NewReader(stdin)
		return cmd.Output()
	}
	files := func() []string {
		found, _ := filepath.Glob(filepath.Join(dir, "*"))
		return found
	}
	write("saved", strings.Repeat("x", 1<<20))
	archive, err := call(nil, "archive", dir)
	if err != nil {
		t.Fatal(err)
	}
	write("later", "")

	if _, err := call(archive[:len(archive)/2], "restore", dir); err == nil || len(files()) != 2 {
		t.Errorf("half an archive left %q, %v", files(), err)
	}
	if _, err := call(archive, "restore", dir); err != nil || !slices.Equal(files(), []string{filepath.Join(dir, "saved")}) {
		t.Errorf("the whole archive left %q, %v", files(), err)
	}
}
