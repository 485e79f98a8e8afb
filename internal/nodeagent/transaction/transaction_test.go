//go:build linux

package transaction

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const layer = agentapi.LayersDir + "/abc"

// node is a directory with a file, a symlink, a staged binary and an unpacked layer.
type node struct {
	t    *testing.T
	root string
}

func newNode(t *testing.T) node {
	t.Helper()
	n := node{t, t.TempDir()}
	n.must(errors.Join(
		files.Write(n.root+"/bin/file", []byte("old"), 0o600),
		files.Write(n.root+"/staged", []byte("binary"), 0o700),
		os.Symlink("dangling", n.root+"/bin/link"),
		os.MkdirAll(n.root+layer+"/bin", 0o755),
		os.Symlink("/opt/new", n.root+layer+"/bin/link"),
	))
	return n
}

func (n node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n node) transaction() Transaction { return Of(n.root, agentapi.BuildTransaction) }

// expect compares the entries of /bin, and checks that no transaction has left a file.
func (n node) expect(want ...string) {
	n.t.Helper()
	entries, err := os.ReadDir(n.root + "/bin")
	n.must(err)
	var got []string
	for _, entry := range entries {
		path := filepath.Join(n.root, "bin", entry.Name())
		info, err := entry.Info()
		n.must(err)
		if target, err := os.Readlink(path); err == nil {
			got = append(got, entry.Name()+" -> "+target)
			continue
		}
		text, err := os.ReadFile(path)
		n.must(err)
		got = append(got, fmt.Sprintf("%s %o %s", entry.Name(), info.Mode(), text))
	}

	left, _ := filepath.Glob(n.root + string(agentapi.UpgradeTransaction) + "*")
	if diff := cmp.Diff(want, append(got, left...)); diff != "" {
		n.t.Errorf("files (-want +got):\n%s", diff)
	}
}

var (
	request = agentapi.Install{
		Layers: []string{layer},
		Edits: []agentapi.Edit{
			{Op: agentapi.OpCopy, From: "/bin/file", Path: "/bin/copy"},
			agentapi.Write("/bin/file", []byte("new"), 0o400),
			{Op: agentapi.OpHardLink, From: "/staged", Path: "/bin/added"},
		},
		Undo: agentapi.Request{agentapi.StepUnstage},
	}
	before = []string{"file 600 old", "link -> dangling"}
	after  = []string{"added 700 binary", "copy 600 old", "file 400 new", "link -> " + layer + "/opt/new"}
)

func ignore(agentapi.Request) {}

func TestCommittedEditsStay(t *testing.T) {
	n := newNode(t)
	n.must(n.transaction().Install(request))

	n.must(n.transaction().Commit())
	n.must(n.transaction().RollBack(ignore))

	n.expect(after...)
}

func TestARollbackRestoresTheFilesBeforeItsUndo(t *testing.T) {
	n := newNode(t)
	n.must(n.transaction().Install(request))
	var undone agentapi.Request

	for range 2 {
		n.must(n.transaction().RollBack(func(undo agentapi.Request) {
			if files.Exists(n.root + "/bin/added") {
				t.Error("the undo ran before the files were restored")
			}
			undone = append(undone, undo...)
		}))
	}

	n.expect(before...)
	if diff := cmp.Diff(request.Undo, undone); diff != "" {
		t.Errorf("the undo (-want +got):\n%s", diff)
	}
}

func TestARepeatedInstallKeepsTheFirstFiles(t *testing.T) {
	n := newNode(t)
	for range 2 {
		n.must(n.transaction().Install(agentapi.Install{Layers: request.Layers}))
	}

	n.must(n.transaction().RollBack(ignore))

	n.expect(before...)
}

func TestAFailedEditCanBeRolledBack(t *testing.T) {
	n := newNode(t)
	edits := append(slices.Clone(request.Edits), agentapi.Edit{Op: agentapi.OpCopy, From: "/missing", Path: "/bin/link"})
	if err := n.transaction().Install(agentapi.Install{Edits: edits}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want an error about the missing file", err)
	}

	n.must(n.transaction().RollBack(ignore))

	n.expect(before...)
}

// bf07a588 saved the symlinks of an upgrade or a swap in the same directories, without a record.
func TestTheTransactionOfAnEarlierReleaseIsRolledBack(t *testing.T) {
	for _, dir := range []string{"/var/lib/kubelet/kluster/before", "/var/lib/kubelet/kluster/before-swap"} {
		n := newNode(t)
		n.must(errors.Join(os.MkdirAll(n.root+dir+"/bin", 0o755), os.Symlink("/opt/old", n.root+dir+"/bin/link")))

		n.must(Of(n.root, agentapi.UpgradeTransaction).RollBack(ignore))
		n.must(Of(n.root, agentapi.SwapTransaction).RollBack(ignore))

		n.expect("file 600 old", "link -> /opt/old")
	}
}
