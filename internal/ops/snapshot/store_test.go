package snapshot

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// The script runs in a directory on the host just as it does in the helper container.
func TestStoreScript(t *testing.T) {
	dir := t.TempDir()
	run := func(stdin []byte, args ...string) error {
		cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-c", storeScript, "store"}, args...)...)
		cmd.Dir, cmd.Stdin, cmd.Env = dir, bytes.NewReader(stdin), append(os.Environ(), "LC_ALL=C")
		return cmd.Run()
	}
	// Each snapshot has two layers: one shared by all snapshots, and one unique to it.
	put := func(name string, leftOut, cut int) error {
		draft := snapshotfmt.NewDraft(t.TempDir())
		defer draft.Close()
		own, first := draft.AddBytes([]byte(name))
		s, second := draft.Finish(snapshotfmt.Content{Name: name, Etcd: own}, snapshotfmt.Setup{})
		var archive bytes.Buffer
		if err := errors.Join(first, second, s.WriteArchive(t.Context(), &archive, s.Content.Blobs()[leftOut:])); err != nil {
			t.Fatal(err)
		}
		return run(archive.Bytes()[:archive.Len()-cut], "put", name, digest.FromBytes(encode.JSON(s.Content)).Encoded())
	}
	want := func(what string, err error, fails bool, names, blobs int) {
		t.Helper()
		count := func(subdir string) int {
			found, _ := os.ReadDir(filepath.Join(dir, subdir))
			return len(found)
		}
		if (err != nil) != fails || run(nil, "remove") != nil || count("names") != names || count("blobs") != blobs || count("incoming") != 0 {
			t.Errorf("%s: %v, %d names, %d blobs", what, err, count("names"), count("blobs"))
		}
	}
	want("a layer that is nowhere", put("a", 1, 0), true, 0, 0)
	want("a stream without its index", put("a", 0, 2048), true, 0, 0)
	want("the first", put("a", 0, 0), false, 1, 2)
	want("its name again", put("a", 0, 0), true, 1, 2)
	want("one that shares a layer", put("b", 1, 0), false, 2, 3)
	want("removing one", run(nil, "remove", "a"), false, 1, 2)
	want("removing the last", run(nil, "remove", "b"), false, 0, 0)
}
