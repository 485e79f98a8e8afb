package store

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestDeviceBesideTheLayersIsSkipped(t *testing.T) {
	const device = snapshots + "/backingFsBlockDev"
	src, dst, inner := preload(t), t.TempDir(), form
	inner.Inner = "fs"
	if err := unix.Mkfifo(filepath.Join(src, device), 0o600); err != nil { // a block device would need root
		t.Fatal(err)
	}

	if err := Link(t.Context(), inner, src, dst, slog.New(slog.DiscardHandler)); err != nil {
		t.Fatal(err)
	}

	if got := read(t, dst, layer+"/fs/bin/sh"); got != "shell" {
		t.Errorf("got %q in the layer, want %q", got, "shell")
	}
	if _, err := os.Lstat(filepath.Join(dst, device)); !os.IsNotExist(err) {
		t.Errorf("got %v for the device, want it to be missing", err)
	}
}
