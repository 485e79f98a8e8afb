package host

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestWriteWholeRemovesStaleFiles(t *testing.T) {
	target := filepath.Join(t.TempDir(), "out")
	const noSuchPID = 1<<31 - 2
	stale, live := fmt.Sprint(tempPrefix(target), noSuchPID, "-a"), fmt.Sprint(tempPrefix(target), os.Getpid(), "-b")
	for _, name := range []string{stale, live} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := WriteAtomic(target, 0o600, func(io.Writer) error { return nil }); err != nil {
		t.Fatal(err)
	}
	entries, err := os.ReadDir(filepath.Dir(target))
	if err != nil || len(entries) != 2 || entries[0].Name() != filepath.Base(live) || entries[1].Name() != "out" {
		t.Errorf("%v, %v", entries, err)
	}
}
