// Package etcddisk temporarily moves etcd's data to a small file system that can be filled without
// filling the host's disk. The file system is an image file stored in etcd's volume and mounted
// over it.
//
// An etcd member that restarts with stale data loses its votes and the writes that it acknowledged.
// Exactly one copy of the data must therefore be authoritative at all times, even after a crash.
// The image file in Dir is renamed atomically, and its name shows which copy is authoritative:
//
//	new-image  use the volume's copy; the disk image is still being populated
//	image      use the disk image's copy; any data left in the volume is stale
//	old-image  use the volume's copy, which is in new-member/ until that is renamed to member/
//
// etcd must be stopped while its data moves. On boot, the data is moved back before anything
// starts.
package etcddisk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

const (
	// DataDir is etcd's data directory, where a volume is mounted. etcd writes to DataDir/member.
	DataDir = "/var/lib/etcd"
	member  = "member"
	// Dir is the directory in etcd's volume that holds the disk image. MoveBack removes it.
	Dir = ".kluster"
	// File names in Dir.
	newImage, image, oldImage = "new-image", "image", "old-image"
	newMember                 = "new-member"

	// volume is a bind mount that keeps etcd's volume reachable while the disk image is mounted over
	// DataDir. copyMount is the disk image's mount point while data is copied in or out.
	volume    = "/run/kluster/etcd-volume"
	copyMount = "/run/kluster/etcd-image"
	// Filler is the name of the file that uses up the disk image's free space.
	Filler = "kluster-filler"
)

const (
	// headroom is the extra space in the disk image. etcd needs at least 64 MiB to preallocate a WAL
	// segment on startup. The image file is sparse, so unused space costs nothing.
	headroom = 256 << 20
	// HostReserve is the space that must remain free on the volume's file system.
	HostReserve = 2 << 30
)

// Disk is etcd's storage on a node.
type Disk struct {
	// Root is prepended to every path, for tests. It is empty on a real node.
	Root string
	// Output runs a command with the given stdin and returns its stdout.
	Output func(ctx context.Context, stdin, name string, args ...string) (string, error)
}

func (d Disk) path(elements ...string) string {
	return filepath.Join("/", d.Root, filepath.Join(elements...))
}

// volume returns a path to etcd's volume that works even while the disk image is mounted over it.
func (d Disk) volume() string {
	if isMountPoint(d.path(volume)) {
		return d.path(volume)
	}
	return d.path(DataDir)
}

func (d Disk) in(name string) string { return filepath.Join(d.volume(), Dir, name) }

// Moved reports whether etcd's data has been fully or partly moved to the disk image.
func (d Disk) Moved() bool {
	return files.Exists(filepath.Join(d.volume(), Dir)) || isMountPoint(d.path(volume))
}

// covered reports whether the disk image is mounted over etcd's volume.
func (d Disk) covered() bool {
	return isMountPoint(d.path(volume)) && device(d.path(volume)) != device(d.path(DataDir))
}

// Check verifies the preconditions of MoveToImage without moving any data.
func (d Disk) Check() error {
	size, err := treeSize(d.path(DataDir, member))
	if err != nil {
		return fmt.Errorf("etcd has no data in %s: %w", DataDir, err)
	}
	var host unix.Statfs_t
	if err := unix.Statfs(d.path(DataDir), &host); err != nil {
		return fmt.Errorf("checking free space in %s: %w", DataDir, err)
	}
	if free := int64(host.Bavail) * host.Bsize; free < 2*size+HostReserve {
		return fmt.Errorf("not enough free space on the host's disk: %d MiB available, %d MiB required", free>>20, (2*size+HostReserve)>>20)
	}
	return checkLoop()
}

// MoveToImage moves etcd's data into a disk image and mounts it over etcd's volume. checkStopped is
// called just before switching to the new copy, and must fail if etcd is running. After an error or
// interruption, call MoveBack to restore the original state.
func (d Disk) MoveToImage(ctx context.Context, checkStopped func() error) error {
	if d.Moved() {
		return errors.New("etcd's data is already on a temporary file system")
	}
	if err := os.Mkdir(d.path(DataDir, Dir), 0o700); err != nil {
		return fmt.Errorf("creating the disk image directory: %w", err)
	}
	for _, step := range []func(context.Context) error{
		d.createImage,
		d.fillImage,
		func(context.Context) error { return checkStopped() },
		func(context.Context) error { return files.Rename(d.in(newImage), d.in(image)) },
		d.cover,
		func(context.Context) error { return os.RemoveAll(filepath.Join(d.volume(), member)) },
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (d Disk) createImage(ctx context.Context) error {
	size, err := treeSize(d.path(DataDir, member))
	if err != nil {
		return fmt.Errorf("measuring etcd's data: %w", err)
	}
	file, err := os.OpenFile(d.in(newImage), os.O_CREATE|os.O_EXCL|os.O_RDWR, 0o600)
	if err != nil {
		return fmt.Errorf("creating the disk image: %w", err)
	}
	defer file.Close()
	if err := file.Truncate(size + headroom); err != nil {
		return fmt.Errorf("creating the disk image: %w", err)
	}
	_, err = d.Output(ctx, "", "mke2fs", "-q", "-F", "-t", "ext4", "-m", "0", d.in(newImage))
	return err
}

// fillImage copies etcd's data into the new disk image and syncs the image file.
func (d Disk) fillImage(ctx context.Context) error {
	if err := attach(d.in(newImage), d.path(copyMount)); err != nil {
		return err
	}
	err := d.copy(ctx, d.path(DataDir, member), d.path(copyMount, member))
	if err := errors.Join(err, d.detach(ctx, d.path(copyMount))); err != nil {
		return err
	}
	return files.Sync(d.in(newImage))
}

// cover mounts the disk image over etcd's volume. It first bind-mounts the volume elsewhere to keep
// it reachable. The bind mount is private, so that the disk image's mount does not propagate to it.
func (d Disk) cover(ctx context.Context) error {
	if err := os.MkdirAll(d.path(volume), 0o700); err != nil {
		return fmt.Errorf("creating a mount point: %w", err)
	}
	if err := unix.Mount(d.path(DataDir), d.path(volume), "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("bind-mounting the etcd volume: %w", err)
	}
	if err := unix.Mount("", d.path(volume), "", unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("bind-mounting the etcd volume: %w", err)
	}
	return attach(d.in(image), d.path(DataDir))
}

// MoveBack moves the data back into the volume. It recovers from a MoveToImage or MoveBack that was
// interrupted at any point, even by a node restart.
func (d Disk) MoveBack(ctx context.Context) error {
	if !d.Moved() {
		return nil
	}
	for _, step := range []struct {
		when func() bool
		do   func(context.Context) error
	}{
		{func() bool { return isMountPoint(d.path(copyMount)) }, func(ctx context.Context) error { return d.detach(ctx, d.path(copyMount)) }},
		{func() bool { return files.Exists(d.in(image)) }, d.copyBack},
		{func() bool { return files.Exists(d.in(oldImage)) && files.Exists(d.in(newMember)) }, d.putBack},
		{d.covered, func(ctx context.Context) error { return d.detach(ctx, d.path(DataDir)) }},
		{func() bool { return isMountPoint(d.path(volume)) }, func(ctx context.Context) error { return d.detach(ctx, d.path(volume)) }},
		{func() bool { return true }, func(context.Context) error { return os.RemoveAll(d.path(DataDir, Dir)) }},
	} {
		if !step.when() {
			continue
		}
		if err := step.do(ctx); err != nil {
			return fmt.Errorf("moving etcd's data back to its volume: %w", err)
		}
	}
	return nil
}

// copyBack copies etcd's data from the disk image to the volume. It then renames the image file to
// mark it as stale.
func (d Disk) copyBack(ctx context.Context) error {
	from := d.path(DataDir)
	if !d.covered() {
		from = d.path(copyMount)
		if err := attach(d.in(image), from); err != nil {
			return err
		}
	}
	for _, left := range []string{d.in(newMember), filepath.Join(d.volume(), member)} {
		if err := os.RemoveAll(left); err != nil {
			return err
		}
	}
	err := d.copy(ctx, filepath.Join(from, member), d.in(newMember))
	if from == d.path(copyMount) {
		err = errors.Join(err, d.detach(ctx, from))
	}
	if err != nil {
		return err
	}
	return files.Rename(d.in(image), d.in(oldImage))
}

func (d Disk) putBack(context.Context) error {
	return files.Rename(d.in(newMember), filepath.Join(d.volume(), member))
}

// copy copies a directory tree and syncs it to disk. The copy is sparse; etcd preallocates the
// space again when it starts.
func (d Disk) copy(ctx context.Context, from, to string) error {
	if _, err := d.Output(ctx, "", "cp", "--archive", "--sparse=always", from, to); err != nil {
		return err
	}
	_, err := d.Output(ctx, "", "sync", "--file-system", to)
	return err
}

// busyTimeout is how long to wait for a busy mount. Other processes release the mount soon after
// etcd exits.
const (
	busyTimeout = 5 * time.Second
	busyPoll    = 50 * time.Millisecond
)

// detach unmounts target. If it stays busy, it is unmounted lazily, which is safe because nothing
// writes to it any more.
func (d Disk) detach(ctx context.Context, target string) error {
	for end := time.Now().Add(busyTimeout); time.Now().Before(end); {
		err := unix.Unmount(target, 0)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EBUSY) || !wait.For(ctx, busyPoll) {
			return fmt.Errorf("unmounting %s: %w", target, err)
		}
	}
	if err := unix.Unmount(target, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmounting %s: %w", target, err)
	}
	return nil
}

// isMountPoint reports whether path is on a different mount than its parent directory.
func isMountPoint(path string) bool {
	own, around := mount(path), mount(filepath.Dir(path))
	return own != 0 && own != around
}

// mount returns the ID of the mount that contains path, or 0 on error.
func mount(path string) uint64 {
	var st unix.Statx_t
	if unix.Statx(unix.AT_FDCWD, path, unix.AT_SYMLINK_NOFOLLOW, unix.STATX_MNT_ID, &st) != nil {
		return 0
	}
	return st.Mnt_id
}

func device(path string) uint64 {
	var st unix.Stat_t
	if unix.Lstat(path, &st) != nil {
		return 0
	}
	return st.Dev
}

// treeSize returns the total size of the regular files under dir.
func treeSize(dir string) (int64, error) {
	total := int64(0)
	err := filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		info, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a WAL segment was renamed during the walk
		}
		if err == nil {
			total += info.Size()
		}
		return err
	})
	return total, err
}
