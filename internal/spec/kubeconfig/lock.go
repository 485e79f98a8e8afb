package kubeconfig

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/rogpeppe/go-internal/robustio"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// kluster locks a kubeconfig as client-go does, by creating "PATH.lock" exclusively. Other tools
// leave the lock file empty, so its owner is unknown. They hold the lock for only milliseconds, so
// a lock older than staleAfter is considered stale.
//
// kluster also takes an advisory lock on the lock file and writes heldByKluster into it. The kernel
// releases the advisory lock when the process exits. Other kluster processes can therefore detect a
// dead holder immediately, and never break the lock of a holder that is only slow.
const (
	staleAfter = 30 * time.Second
	// lockWait is how long to wait for a lock. It is longer than staleAfter, so that an abandoned lock
	// becomes stale and is removed before the wait times out.
	lockWait = 40 * time.Second
	// The retry delay starts at firstPause and doubles up to maxPause.
	firstPause = 5 * time.Millisecond
	maxPause   = 500 * time.Millisecond

	heldByKluster = "kluster\n"
)

// lockAll locks path and, if it is a symlink, its target. It returns a note for each stale lock
// that it removed.
func lockAll(ctx context.Context, path, target string) (unlock func(), notes []string, err error) {
	first, notes, err := lock(ctx, path)
	if err != nil || path == target {
		return first, notes, err
	}
	second, more, err := lock(ctx, target)
	notes = append(notes, more...)
	if err != nil {
		first()
		return nil, notes, err
	}
	return func() { second(); first() }, notes, nil
}

func lock(ctx context.Context, path string) (unlock func(), notes []string, err error) {
	name := path + ".lock"
	ctx, cancel := context.WithTimeoutCause(ctx, lockWait, fmt.Errorf(
		"timed out after %s waiting for the lock %s; remove it if no other process is using the kubeconfig", lockWait, name))
	defer cancel()
	began := time.Now()
	err = wait.Poll(ctx, wait.Doubling(firstPause, maxPause), func(context.Context) (bool, error) {
		f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
		if err == nil {
			sign(f)
			unlock = func() { release(f) }
			return true, nil
		}
		// Windows also denies access to a file that is being removed.
		mayPass := robustio.IsEphemeralError(err) && time.Since(began) < maxPause
		if !errors.Is(err, fs.ErrExist) && !mayPass {
			return false, fmt.Errorf("creating lock file: %w", err)
		}

		age, broken, err := breakStale(name)
		if broken {
			notes = append(notes, fmt.Sprintf("removed stale lock %s (%s old)", name, age.Round(time.Second)))
		}
		return false, err
	})
	return unlock, notes, err
}

// sign marks a lock file as held by kluster. A failure, such as a full disk, is harmless, because
// the file still works as a plain client-go lock.
func sign(f *os.File) {
	// Wait for the advisory lock: other processes take it briefly to check for a stale lock file.
	if (host.Lock{Wait: true}).Take(f) == nil {
		_, _ = f.WriteString(heldByKluster)
	}
}

// release removes a lock file. Windows removes only closed files, so the signature goes first.
// Otherwise, the closed file would look like that of a dead process.
func release(f *os.File) {
	_ = f.Truncate(0)
	_ = f.Close()
	_ = robustio.RemoveAll(f.Name()) // on Windows, this retries while a waiting process reads the file
}

// breakStale removes the named lock file if it is stale, and returns the file's age. It holds an
// advisory lock on the directory, so that it cannot remove a lock file that another process has
// just created.
func breakStale(name string) (age time.Duration, broken bool, err error) {
	if _, stale := staleAge(name); !stale {
		return 0, false, nil
	}
	dir, err := host.OpenDir(filepath.Dir(name))
	if robustio.IsEphemeralError(err) { // another process is in CloseDir
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("removing stale lock: %w", err)
	}
	defer host.CloseDir(dir)
	if err := (host.Lock{Wait: true}).Take(dir); err != nil {
		return 0, false, fmt.Errorf("removing stale lock: locking %s: %w", dir.Name(), err)
	}
	age, stale := staleAge(name)
	if !stale {
		return 0, false, nil
	}
	err = os.Remove(name)
	if robustio.IsEphemeralError(err) { // a waiting process reads it
		return 0, false, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, false, fmt.Errorf("removing stale lock: %w", err)
	}
	return age, true, nil
}

// staleAge returns the age of a lock file and whether it is stale.
func staleAge(name string) (age time.Duration, stale bool) {
	info, err := os.Lstat(name)
	if err != nil {
		return 0, false
	}
	age = time.Since(info.ModTime())
	if died, known := holderDied(name); known {
		return age, died
	}
	return age, age > staleAfter
}

// holderDied reports whether the kluster process that created a lock file has exited. It returns
// known=false if the lock belongs to another tool or another user.
func holderDied(name string) (died, known bool) {
	f, err := os.Open(name)
	if err != nil {
		return false, false // kubectl's lock files are unreadable
	}
	defer f.Close()
	err = host.Lock{Shared: true}.Take(f)
	if errors.Is(err, host.ErrLocked) {
		return false, true
	}
	text, rerr := io.ReadAll(io.LimitReader(f, int64(len(heldByKluster))))
	if err != nil || rerr != nil || string(text) != heldByKluster {
		return false, false
	}
	// The lock may have been released or replaced in the meantime.
	mine, err := f.Stat()
	now, serr := os.Lstat(name)
	known = err == nil && serr == nil && os.SameFile(mine, now)
	return known, known
}
