package requests

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// An emptyDir volume gets all of its saved data, unless only init containers had written it, and the pod
// needs what they have written this time.

// maxConfigFile is the size of the largest file that is searched for a pod's address.
const maxConfigFile = 1 << 20

// initOutput is an emptyDir volume whose pod has just run its init containers.
type initOutput struct {
	dir, archive string
	// addressed holds the content of the files that have one of the pod's new addresses, by path.
	addressed map[string][]byte
	// isGenerated is true if the saved copy has the same files, and the init containers had written all of them.
	isGenerated bool
}

func (n *Node) readInitOutput(dir string, seed agentapi.Seed, addresses []string) (initOutput, error) {
	output := initOutput{dir: n.path(dir), archive: n.path(seed.Archives[dir]), addressed: map[string][]byte{}}
	added := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return a == "" || slices.Contains(seed.Addresses, a) })

	err := filepath.WalkDir(output.dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, _ := readSmall(file)
		if slices.ContainsFunc(added, func(a string) bool { return addressPattern(a).Match(content) }) {
			output.addressed[file] = content
		}
		return nil
	})
	if err != nil {
		return output, err
	}

	output.isGenerated, err = allEntries(output.archive, func(entry *tar.Header) bool {
		_, err := os.Lstat(n.path("/", entry.Name))
		return err == nil && (entry.Typeflag == tar.TypeDir || isFromInit(entry.ModTime, seed))
	})
	return output, err
}

// isFromInit is false for an older file too: a reset or a reboot runs the init containers over existing data.
func isFromInit(modified time.Time, seed agentapi.Seed) bool {
	earliest := seed.InitStarted.Unix() - 1 // a runtime notes the start when the process is already running
	return !seed.InitStarted.IsZero() && modified.Unix() >= earliest && modified.Unix() <= seed.InitEnded.Unix()
}

// dependsOnPublication reports whether the volume stays new only if the init containers have changed API objects.
func (o initOutput) dependsOnPublication() bool { return o.isGenerated && len(o.addressed) == 0 }

// restoreEmptyDir replaces the output of the init containers with the saved data, unless the pod needs it.
func (n *Node) restoreEmptyDir(ctx context.Context, o initOutput, seed agentapi.Seed, addresses []string) (agentapi.Outcome, error) {
	isNeeded := len(o.addressed) > 0 || seed.Publication == agentapi.Published
	if o.isGenerated && isNeeded {
		return agentapi.Regenerated, nil
	}

	if err := clearDir(o.dir); err != nil {
		return "", err
	}
	_, err := n.Run(ctx,
		"tar", "--extract", "--numeric-owner", "--same-owner", "--preserve-permissions", "--delay-directory-restore",
		"--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux", "--warning=no-timestamp",
		"-C", n.path("/"), "-f", o.archive)
	if err != nil {
		return "", err
	}
	return o.updateAddresses(seed.Addresses, addresses)
}

// updateAddresses puts back the new files that differ from the saved ones only in the pod's addresses.
func (o initOutput) updateAddresses(old, current []string) (agentapi.Outcome, error) {
	outcome := agentapi.Restored
	for file, written := range o.addressed {
		saved, _ := readSmall(file)
		for i := range min(len(old), len(current)) {
			saved = addressPattern(old[i]).ReplaceAllLiteral(saved, []byte(current[i]))
		}
		if !bytes.Equal(saved, written) {
			outcome = agentapi.Stale
			continue
		}
		if err := os.WriteFile(file, written, 0o600); err != nil { // it exists, and keeps its mode
			return "", err
		}
	}
	return outcome, nil
}

// addressPattern does not find 10.0.0.1 in 10.0.0.12.
func addressPattern(address string) *regexp.Regexp {
	return regexp.MustCompile(`\b` + regexp.QuoteMeta(address) + `\b`)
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

// allEntries reports whether every entry of a tar archive matches.
func allEntries(archive string, match func(*tar.Header) bool) (bool, error) {
	all := true
	err := tarstream.EachInFile(archive, func(h *tar.Header, _ io.Reader) error {
		all = all && match(h)
		return nil
	})
	return all && err == nil, err
}
