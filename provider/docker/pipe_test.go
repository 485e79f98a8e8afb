package docker

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOpenPipeRejectsOtherFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if pipe, err := openPipe(path); err == nil {
		pipe.Close()
		t.Error("a file was taken for a pipe")
	}
}
