package recorder

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// LogDirs says where container logs are.
type LogDirs struct {
	// Pods is the kubelet's directory, with files such as NAMESPACE_POD_UID/CONTAINER/0.log.
	Pods string
	// Docker is Docker's data directory. With Docker, the files in Pods are symlinks into it.
	Docker string
}

// fileID identifies a file across renames.
type fileID struct{ device, inode uint64 }

// openLog is a log file that is held open, so that it can still be read after its deletion.
type openLog struct {
	file *os.File
	name string // relative to LogDirs.Pods
	// rotated is true for a file that Docker has moved out of the symlink's reach.
	rotated bool
	kept    bool
}

// logKeeper holds the state of KeepLogs.
type logKeeper struct {
	store   *Store
	dirs    LogDirs
	inotify int
	open    map[fileID]*openLog
	// grown is true if a log was kept since the history was last pruned.
	grown bool
}

// KeepLogs copies each container log into the history when the kubelet or the runtime deletes it,
// until ctx is done. That happens when a pod is deleted, a container has restarted twice, or a log is
// rotated.
func (s *Store) KeepLogs(ctx context.Context, dirs LogDirs) error {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return fmt.Errorf("watching container logs: %w", err)
	}
	events := os.NewFile(uintptr(fd), "inotify")
	defer events.Close()
	stop := context.AfterFunc(ctx, func() { _ = events.SetReadDeadline(time.Now()) }) // fails only if events is closed
	defer stop()

	k := &logKeeper{store: s, dirs: dirs, inotify: fd, open: map[fileID]*openLog{}}
	defer k.close()
	// The events are not parsed. Each batch causes a scan, so that none can be missed.
	for buffer := make([]byte, 64<<10); ; {
		k.scan()
		_, err := events.Read(buffer)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("watching container logs: %w", err)
		}
	}
}

func (k *logKeeper) close() {
	for _, log := range k.open {
		log.file.Close()
	}
}

// scan opens the new logs, and keeps those that are gone.
func (k *logKeeper) scan() {
	present := map[fileID]bool{}
	k.walk(present)
	if len(present) < len(k.open) {
		k.walk(present) // a file that was renamed during the first walk is not gone
	}
	for id, log := range k.open {
		if present[id] {
			continue
		}
		k.keep(log)
		log.file.Close()
		delete(k.open, id)
	}
	if k.grown {
		k.store.pruneLogs()
		k.grown = false
	}
}

// keep copies a log into the history, once.
func (k *logKeeper) keep(log *openLog) {
	if log.kept {
		return
	}
	log.kept, k.grown = true, true
	if err := k.store.keep(log.file, k.keptName(log)); err != nil {
		k.store.log.Warn("cannot keep a container log", "log", log.name, "error", err)
	}
}

// keptName returns the name of a log in the history. Docker rotates a log behind its symlink, so the
// name may be in use again. It then gets a suffix like those of the kubelet's rotation.
func (k *logKeeper) keptName(log *openLog) string {
	info, err := log.file.Stat()
	if err != nil {
		return log.name
	}
	if _, err := os.Stat(filepath.Join(k.dirs.Pods, log.name)); err != nil && !log.rotated {
		return log.name
	}
	return log.name + info.ModTime().UTC().Format(".20060102-150405.000000")
}

func (k *logKeeper) walk(present map[fileID]bool) {
	k.watch(filepath.Dir(k.dirs.Pods)) // the kubelet creates Pods later
	_ = filepath.WalkDir(k.dirs.Pods, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // deleted meanwhile
		case entry.IsDir():
			k.watch(path)
		case isLog(entry.Name()):
			k.visit(path, entry, present)
		}
		return nil
	})
}

// isLog leaves out the kubelet's compressed copies, whose originals are kept.
func isLog(name string) bool {
	return strings.Contains(name, ".log") && !strings.HasSuffix(name, ".gz") && !strings.HasSuffix(name, ".tmp")
}

// watch does nothing for a directory that is watched already, or is gone.
func (k *logKeeper) watch(dir string) {
	_, _ = unix.InotifyAddWatch(k.inotify, dir, unix.IN_CREATE|unix.IN_DELETE|unix.IN_MOVE|unix.IN_ONLYDIR)
}

// visit holds the files of a log, and adds them to present.
func (k *logKeeper) visit(path string, entry fs.DirEntry, present map[fileID]bool) {
	name := strings.TrimPrefix(path, k.dirs.Pods+"/")
	if entry.Type() != fs.ModeSymlink {
		k.hold(path, name, present)
		return
	}
	target, isDockerLog := k.dockerLog(path)
	if !isDockerLog {
		return
	}
	k.watch(filepath.Dir(target))
	k.hold(target, name, present)
	// Docker may rotate a log even before its symlink exists.
	rotated, _ := filepath.Glob(target + ".[0-9]") // the pattern is valid
	for _, file := range rotated {
		if log := k.hold(file, name, present); log != nil {
			log.rotated = true
			k.keep(log)
		}
	}
}

// hold opens a file unless it is open already, and adds it to present. It returns nil if the file is gone.
func (k *logKeeper) hold(path, name string, present map[fileID]bool) *openLog {
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil
	}
	info, err := file.Stat()
	if err != nil || !info.Mode().IsRegular() {
		file.Close()
		return nil
	}
	stat := info.Sys().(*syscall.Stat_t)
	id := fileID{stat.Dev, stat.Ino}
	present[id] = true
	if k.open[id] == nil {
		k.open[id] = &openLog{file: file}
	} else {
		file.Close()
	}
	k.open[id].name = name
	return k.open[id]
}

// dockerLog returns the target of a symlink, if that is a log of Docker's. No other symlink is
// followed, because a pod that mounts the logs could point one at any file of the node.
func (k *logKeeper) dockerLog(link string) (target string, ok bool) {
	root, err := filepath.EvalSymlinks(k.dirs.Docker)
	if err != nil {
		return "", false
	}
	target, err = filepath.EvalSymlinks(link)
	if err != nil {
		return "", false
	}
	return target, strings.HasPrefix(target, root+"/containers/") && strings.HasSuffix(target, "-json.log")
}
