package reset

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxInitFile is the size of the largest file of an init container that can stay. Configuration files
// and certificates are smaller.
const maxInitFile = 1 << 20

// initOutput decides which files of an init container stay, because their saved version would not work.
type initOutput struct {
	oldAddresses, newAddresses []string
	keepsAll                   bool
}

// keeps also returns what the init container would have written for the pod's old addresses.
func (o initOutput) keeps(content []byte) (before []byte, stays bool) {
	before = content
	for i := range min(len(o.oldAddresses), len(o.newAddresses)) {
		if o.newAddresses[i] != "" {
			before = bytes.ReplaceAll(before, []byte(o.newAddresses[i]), []byte(o.oldAddresses[i]))
		}
	}
	return before, o.keepsAll || !bytes.Equal(before, content)
}

// restoreEmptyDir replaces a volume's content with an archive. isComplete is false if a file that stays
// differs from its saved version in more than the pod's addresses.
func (n *Node) restoreEmptyDir(ctx context.Context, dir, archive string, output initOutput) (isComplete bool, err error) {
	kept, err := n.clearEmptyDir(dir, output)
	if err != nil {
		return false, err
	}
	args := []string{
		"tar", "--extract", "--numeric-owner", "--same-owner", "--preserve-permissions", "--delay-directory-restore",
		"--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux", "--warning=no-timestamp",
		"-C", n.path("/"), "-f", n.path(archive), "--anchored", "--no-wildcards",
	}
	for name := range kept {
		args = append(args, "--exclude="+name)
	}
	if _, err := n.Run(ctx, args...); err != nil {
		return false, err
	}
	return matchesArchive(kept, n.path(archive))
}

// clearEmptyDir returns the files that stay, by their names in an archive. Sockets stay too, because a
// sidecar may be listening.
func (n *Node) clearEmptyDir(dir string, output initOutput) (map[string][]byte, error) {
	kept := map[string][]byte{}
	var subdirs []string
	err := filepath.WalkDir(n.path(dir), func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == n.path(dir) || entry.Type() == fs.ModeSocket {
			return err
		}
		if entry.IsDir() {
			subdirs = append(subdirs, file)
			return nil
		}
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && info.Size() <= maxInitFile {
			content, err := os.ReadFile(file)
			if before, stays := output.keeps(content); err == nil && stays {
				kept[strings.TrimPrefix(file, n.path("/"))] = before
				return nil
			}
		}
		return os.Remove(file)
	})
	for _, subdir := range slices.Backward(subdirs) {
		os.Remove(subdir) // this fails if a file stays
	}
	return kept, err
}

// matchesArchive reports whether those of the files that an archive has are equal to their copies.
func matchesArchive(contents map[string][]byte, archive string) (bool, error) {
	if len(contents) == 0 {
		return true, nil
	}
	file, err := os.Open(archive)
	if err != nil {
		return false, err
	}
	defer file.Close()
	entries := tar.NewReader(file)
	for {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return true, nil
		}
		if err != nil {
			return false, err
		}
		want, isKept := contents[header.Name]
		if !isKept {
			continue
		}
		saved, err := io.ReadAll(io.LimitReader(entries, int64(len(want))+1))
		if err != nil || !bytes.Equal(saved, want) {
			return false, err
		}
	}
}
