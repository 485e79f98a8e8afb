package files

import (
	"os"
	"path/filepath"
	"testing"
)

func TestWriteAndRemove(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a", "b")
	for _, mode := range []os.FileMode{0o444, 0o666} { // the second write must bypass the umask and replace a read-only file
		if err := Write(path, []byte(mode.String()), mode); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil || info.Mode() != mode {
			t.Errorf("%v, %v", info.Mode(), err)
		}
		if text, err := os.ReadFile(path); err != nil || string(text) != mode.String() {
			t.Errorf("%s, %v", text, err)
		}
	}
	if err := Rename(path, path+"2"); err != nil {
		t.Error(err)
	}
	for range 2 {
		if err := Remove(path + "2"); err != nil {
			t.Error(err)
		}
	}
	if left, err := os.ReadDir(filepath.Dir(path)); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
