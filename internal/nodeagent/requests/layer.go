package requests

import (
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// This file lists what a running container has written outside its pod's volumes.

// digests maps paths in a container to a description of their content.
type digests map[string]string

// fileTree is a directory of the node that a container has at the path top, without what is mounted inside.
type fileTree struct {
	dir, top    string
	mountPoints []string
}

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

// treesOf returns the writable layer and the image VOLUMEs of a running container. It returns nil if they are
// hidden, as in a sandbox or after chroot.
func (n *Node) treesOf(container string, running []process) []fileTree {
	for _, p := range running {
		if p.container != container {
			continue
		}
		if trees := n.treesSeenBy(p); trees != nil {
			return trees
		}
	}
	return nil
}

func (n *Node) treesSeenBy(p process) []fileTree {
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
	var trees []fileTree
	for point, source := range sources {
		trees = append(trees, fileTree{dir: n.path(source), top: point, mountPoints: points})
	}
	return trees
}

// fileTimes says when a file was created and last changed. created is zero if the file system does not record it.
type fileTimes struct{ created, changed time.Time }

// describe returns the digests and the times of the trees' files. It returns nil if trees is.
func describe(trees []fileTree) (digests, map[string]fileTimes) {
	if trees == nil {
		return nil, nil
	}
	all, times := digests{}, map[string]fileTimes{}
	for _, tree := range trees {
		tree.walk(func(name, file, digest string) {
			all[name] = digest
			if t, err := timesOf(file); err == nil {
				times[name] = t
			}
		})
	}
	return all, times
}

func timesOf(file string) (fileTimes, error) {
	var stat unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, file, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_BTIME|unix.STATX_CTIME, &stat); err != nil {
		return fileTimes{}, err
	}
	times := fileTimes{changed: time.Unix(stat.Ctime.Sec, int64(stat.Ctime.Nsec))}
	if stat.Mask&unix.STATX_BTIME != 0 {
		times.created = time.Unix(stat.Btime.Sec, int64(stat.Btime.Nsec))
	}
	return times, nil
}

// walk skips scratch files, and files that vanish meanwhile.
func (t fileTree) walk(visit func(name, file, digest string)) {
	_ = filepath.WalkDir(t.dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || file == t.dir {
			return nil
		}
		name := path.Join(t.top, strings.TrimPrefix(file, t.dir))
		isMounted := slices.Contains(t.mountPoints, name)
		switch {
		case entry.IsDir() && isMounted:
			return fs.SkipDir
		case isMounted || scratchPath.MatchString(name):
		case entry.Type() == fs.ModeSymlink:
			target, _ := os.Readlink(file)
			visit(name, file, "link "+target)
		case entry.Type()&fs.ModeCharDevice != 0: // overlayfs marks a deleted file of the image this way
			visit(name, file, "deleted")
		case entry.Type().IsRegular() && !isLog(name, file):
			if digest, err := digestFile(file); err == nil {
				visit(name, file, digest)
			}
		}
		return nil
	})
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

// size is 0 for anything but a regular file.
func (d digests) size(name string) int64 {
	var size int64
	_, _ = fmt.Sscan(strings.TrimPrefix(d[name], textMark), &size)
	return size
}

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
