package requests

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/nodeagent/emptydirs"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A saved emptyDir volume comes back whole. Only the pod's address is updated.

// maxConfigFile is the size of the largest file of an init container that is compared with the saved one.
const maxConfigFile = 1 << 20

// initFile is a file that the init containers of a restarted pod have just written.
type initFile struct {
	digest string
	// addressed is its content, if that has one of the pod's new addresses.
	addressed []byte
}

// readInitOutput returns the files by path. An empty one holds nothing that the pod could need.
func readInitOutput(dir string, moves addressMoves) (map[string]initFile, error) {
	output := map[string]initFile{}
	err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		content, _ := readSmall(file)
		if err != nil || len(content) == 0 {
			return err
		}
		written := initFile{digest: digestOf(content)}
		if moves.hasNewAddress(content) {
			written.addressed = content
		}
		output[file] = written
		return nil
	})
	return output, err
}

func digestOf(content []byte) string { return fmt.Sprint(len(content), crc32.ChecksumIEEE(content)) }

// restoreEmptyDir replaces the output of the init containers with the saved data.
func (n *Node) restoreEmptyDir(ctx context.Context, dir, archive string, moves addressMoves) (agentapi.Outcome, error) {
	output, err := readInitOutput(n.path(dir), moves)
	if err != nil {
		return "", err
	}

	if err := emptydirs.Volume(n.path(dir)).MarkUsed(); err != nil {
		return "", err
	}
	if err := clearDir(n.path(dir)); err != nil {
		return "", err
	}
	_, err = n.Run(ctx,
		"tar", "--extract", "--numeric-owner", "--same-owner", "--preserve-permissions", "--delay-directory-restore",
		"--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux", "--warning=no-timestamp",
		"-C", n.path("/"), "-f", n.path(archive))
	if err != nil {
		return "", err
	}
	return combine(output, moves)
}

// combine puts back the new files that differ from the restored ones only in the pod's addresses.
func combine(output map[string]initFile, moves addressMoves) (agentapi.Outcome, error) {
	var isStale, isReplaced bool
	for file, written := range output {
		saved, _ := readSmall(file)
		switch {
		case digestOf(saved) == written.digest:
		case written.addressed == nil:
			isReplaced = true
		case !bytes.Equal(moves.apply(saved), written.addressed):
			isStale = true
		default:
			if err := os.WriteFile(file, written.addressed, 0o600); err != nil { // it exists, and keeps its mode
				return "", err
			}
		}
	}

	switch {
	case isStale:
		return agentapi.Stale, nil
	case isReplaced:
		return agentapi.Replaced, nil
	}
	return agentapi.Restored, nil
}

// readSmall returns false if a file is missing, not a regular file or too large.
func readSmall(file string) ([]byte, bool) {
	info, err := os.Lstat(file)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxConfigFile {
		return nil, false
	}
	content, err := os.ReadFile(file)
	return content, err == nil
}

// clearDir leaves sockets, because a sidecar may be listening.
func clearDir(dir string) error {
	var subdirs []string
	err := filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == dir || entry.Type() == fs.ModeSocket {
			return err
		}
		if entry.IsDir() {
			subdirs = append(subdirs, file)
			return nil
		}
		return os.Remove(file)
	})
	for _, subdir := range slices.Backward(subdirs) {
		os.Remove(subdir) // this fails if it has a socket
	}
	return err
}
