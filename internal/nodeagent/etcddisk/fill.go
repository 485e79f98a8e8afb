package etcddisk

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// block is the block size of the disk image's file system.
const block = 4 << 10

// Fill uses up the disk image's free space, so that etcd's next write fails. It first frees the
// trailing zeros of each WAL file, because etcd could otherwise keep writing to that preallocated
// space. Pause etcd with SIGSTOP during the call, or a concurrent write could be lost.
func (d Disk) Fill() error {
	if !d.covered() {
		return errors.New("etcd's data is not on a temporary file system")
	}
	segments, _ := filepath.Glob(d.path(DataDir, member, "wal", "*")) // the pattern is valid
	for _, segment := range segments {
		if err := release(segment); err != nil {
			return fmt.Errorf("deallocating unused etcd WAL space: %w", err)
		}
	}
	return d.fillUp()
}

// release frees the disk blocks that hold a file's trailing zeros, without changing its content.
func release(path string) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	end, err := dataEnd(file, size)
	if err != nil || end >= size {
		return err
	}
	return unix.Fallocate(int(file.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, end, size-end)
}

// dataEnd returns the end offset of the last block that is not all zeros.
func dataEnd(file io.ReaderAt, size int64) (int64, error) {
	buf := make([]byte, 256*block)
	for at := (size - 1) / int64(len(buf)) * int64(len(buf)); at >= 0; at -= int64(len(buf)) {
		n, err := file.ReadAt(buf, at)
		if err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		for i := n - 1; i >= 0; i-- {
			if buf[i] != 0 {
				return at + int64(i/block+1)*block, nil
			}
		}
	}
	return 0, nil
}

// fillUp allocates the remaining space in chunks of decreasing size. It writes no data, so the
// host's disk usage does not grow.
func (d Disk) fillUp() error {
	file, err := os.OpenFile(d.path(DataDir, Filler), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("filling etcd's disk: %w", err)
	}
	defer file.Close()
	at := int64(0)
	for piece := int64(headroom); piece >= block; {
		switch err := unix.Fallocate(int(file.Fd()), 0, at, piece); {
		case err == nil:
			at += piece
		case errors.Is(err, unix.ENOSPC):
			piece /= 2
		default:
			return fmt.Errorf("filling etcd's disk: %w", err)
		}
	}
	return nil
}
