package requests

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// This file lists what a running container has written outside its pod's volumes.

// digests maps paths in a container to a description of their content.
type digests map[string]string

const (
	// maxHashedSize is the size of the largest file that is read. Others count as changed if they were written.
	maxHashedSize = 64 << 20
	// textMark starts the digest of a text file.
	textMark = "text "
)

var (
	// imageVolume matches the directory that containerd or Docker Engine mounts for an image's VOLUME.
	imageVolume = regexp.MustCompile(`/volumes/[0-9a-f]{64}(/_data)?$`)
	upperDir    = regexp.MustCompile(`(?:^|,)upperdir=([^,]+)`)
	// layerRoots resolve the relative paths that runtimes use for images with many layers.
	layerRoots = []string{"/", "/var/lib/docker/overlay2", "/var/lib/containers/storage/overlay"}
)

// writtenBy returns the files in the writable layer and the image VOLUMEs of a process's container. It
// returns nil if they are hidden, as in a sandbox or after chroot.
func (n *Node) writtenBy(p process) digests {
	table := n.text(p.dir(), "mountinfo")
	mounts, _ := mountinfo.GetMountsFromReader(strings.NewReader(table), nil) // the process may have exited
	var points []string
	sources := map[string]string{}
	for _, m := range mounts {
		points = append(points, m.Mountpoint)
		if imageVolume.MatchString(m.Root) {
			sources[m.Mountpoint] = path.Join(p.dir(), "root", m.Mountpoint)
		}
		match := upperDir.FindStringSubmatch(m.VFSOptions)
		if m.Mountpoint != "/" || match == nil {
			continue
		}
		for _, root := range layerRoots {
			if n.exists(root, match[1]) {
				sources["/"] = path.Join(root, match[1])
			}
		}
	}
	if sources["/"] == "" {
		return nil
	}
	all := digests{}
	for point, source := range sources {
		maps.Copy(all, digestTree(n.path(source), point, points))
	}
	return all
}

// digestTree describes the files of a directory that a container has at the path top. It skips what is
// mounted inside, and files that vanish meanwhile.
func digestTree(dir, top string, mountPoints []string) digests {
	all := digests{}
	_ = filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == dir {
			return nil
		}
		name := path.Join(top, strings.TrimPrefix(file, dir))
		isMounted := slices.Contains(mountPoints, name)
		switch {
		case entry.IsDir() && isMounted:
			return fs.SkipDir
		case isMounted || scratchPath.MatchString(name):
		case entry.Type() == fs.ModeSymlink:
			target, _ := os.Readlink(file)
			all[name] = "link " + target
		case entry.Type()&fs.ModeCharDevice != 0: // overlayfs marks a deleted file of the image this way
			all[name] = "deleted"
		case entry.Type().IsRegular() && !isLog(name, file):
			if digest, err := digestFile(file); err == nil {
				all[name] = digest
			}
		}
		return nil
	})
	return all
}

func digestFile(file string) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if info.Size() > maxHashedSize {
		return fmt.Sprint(info.Size(), " written ", info.ModTime().UnixNano()), nil
	}
	sum := crc32.NewIEEE()
	size, err := io.Copy(sum, f)
	if isText(file) {
		return textMark + fmt.Sprint(size, sum.Sum32()), err
	}
	return fmt.Sprint(size, sum.Sum32()), err
}

func (d digests) isText(name string) bool { return strings.HasPrefix(d[name], textMark) }

// missingIn returns the paths that other lacks, or has with another content.
func (d digests) missingIn(other digests) []string {
	var paths []string
	for name, digest := range d {
		if other[name] != digest {
			paths = append(paths, name)
		}
	}
	return paths
}

// differences also returns the paths that only other has.
func (d digests) differences(other digests) []string {
	paths := slices.Concat(d.missingIn(other), other.missingIn(d))
	slices.Sort(paths)
	return slices.Compact(paths)
}
