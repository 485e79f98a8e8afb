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
	"regexp"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// An emptyDir volume gets all of its saved data, or none. A mix would be a state that never existed.

// maxConfigFile is the size of the largest file that is searched for a pod's address.
const maxConfigFile = 1 << 20

// restoreEmptyDir replaces a volume's content with an archive, unless the pod needs what its init
// containers have just written.
func (n *Node) restoreEmptyDir(ctx context.Context, dir string, seed agentapi.Seed, addresses []string) (agentapi.Outcome, error) {
	archive := n.path(seed.Archives[dir])
	isGenerated, err := isUnchangedSince(archive, seed.InitEnded)
	if err != nil {
		return "", err
	}
	if isGenerated {
		return agentapi.Regenerated, nil
	}

	added := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return slices.Contains(seed.Addresses, a) })
	hasAddress, err := containsAddress(n.path(dir), added)
	if err != nil {
		return "", err
	}
	if hasAddress {
		return agentapi.LeftNew, nil
	}

	if err := clearDir(n.path(dir)); err != nil {
		return "", err
	}
	_, err = n.Run(ctx,
		"tar", "--extract", "--numeric-owner", "--same-owner", "--preserve-permissions", "--delay-directory-restore",
		"--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux", "--warning=no-timestamp",
		"-C", n.path("/"), "-f", archive)
	return agentapi.Restored, err
}

// isUnchangedSince is false for the zero time.
func isUnchangedSince(archive string, since time.Time) (bool, error) {
	if since.IsZero() {
		return false, nil
	}
	return allEntries(archive, func(entry *tar.Header, _ io.Reader) bool { return entry.ModTime.Unix() <= since.Unix() })
}

// addressPattern does not find 10.0.0.1 in 10.0.0.12.
func addressPattern(address string) *regexp.Regexp {
	return regexp.MustCompile(`\b` + regexp.QuoteMeta(address) + `\b`)
}

func containsAddress(dir string, addresses []string) (bool, error) {
	found := false
	err := filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, _ := readSmall(file)
		found = slices.ContainsFunc(addresses, func(a string) bool { return a != "" && addressPattern(a).Match(content) })
		if found {
			return fs.SkipAll
		}
		return nil
	})
	return found, err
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

// findLostData returns the directories whose pods have not written all of their saved files again.
func (n *Node) findLostData(_ context.Context, volumes []agentapi.NewVolume) ([]string, error) {
	var lost []string
	for _, v := range volumes {
		isBack, err := allEntries(n.path(v.Archive), func(entry *tar.Header, saved io.Reader) bool {
			return entry.Typeflag != tar.TypeReg || n.isWrittenAgain(v, entry.Name, saved)
		})
		if err != nil {
			return nil, err
		}
		if !isBack {
			lost = append(lost, v.Dir)
		}
	}
	return lost, nil
}

// isWrittenAgain reports whether a file equals its saved copy, except for the pod's addresses.
func (n *Node) isWrittenAgain(v agentapi.NewVolume, name string, saved io.Reader) bool {
	current, isSmall := readSmall(n.path("/", name))
	want, err := io.ReadAll(io.LimitReader(saved, maxConfigFile+1))
	if !isSmall || err != nil {
		return false
	}
	for i := range min(len(v.OldAddresses), len(v.NewAddresses)) {
		want = addressPattern(v.OldAddresses[i]).ReplaceAllLiteral(want, []byte(v.NewAddresses[i]))
	}
	return bytes.Equal(current, want)
}

// allEntries reports whether every entry of a tar archive matches.
func allEntries(archive string, match func(*tar.Header, io.Reader) bool) (bool, error) {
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
		if !match(header, entries) {
			return false, nil
		}
	}
}
