package main

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// lockParent waits for an exclusive lock on the parent directory of base. Never read stdin while
// holding the lock: kluster sends one stream to all nodes, so a blocked node stalls the others. Two
// imports that held the lock on different nodes would then deadlock.
func lockParent(base string) (unlock func(), err error) {
	parent := filepath.Dir(base)
	if err := os.MkdirAll(parent, 0o711); err != nil {
		return nil, err
	}
	f, err := lockFolder(parent, syscall.LOCK_EX)
	if err != nil {
		return nil, err
	}
	return func() { f.Close() }, nil
}

// lockFolder locks the directory itself, so that no lock file is left behind. The lock is released
// when the process exits.
func lockFolder(dir string, how int) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), how); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// ownFolder creates and locks a staging directory under base for this process. It also removes
// unlocked directories there, which are leftovers from killed processes.
func ownFolder(base string) (dir string, free func() error, err error) {
	unlock, err := lockParent(base)
	if err != nil {
		return "", nil, err
	}
	defer unlock()
	if err := os.MkdirAll(base, 0o700); err != nil {
		return "", nil, err
	}
	if err := sweep(base); err != nil {
		return "", nil, err
	}
	if dir, err = os.MkdirTemp(base, ""); err != nil {
		return "", nil, err
	}
	held, err := lockFolder(dir, syscall.LOCK_EX)
	if err != nil {
		return "", nil, err
	}
	return dir, func() error {
		unlock, err := lockParent(base)
		if err != nil {
			return err
		}
		defer unlock()
		err = errors.Join(os.RemoveAll(dir), held.Close())
		_ = os.Remove(base) // fails if another load is using it
		return err
	}, nil
}

func sweep(base string) error {
	entries, err := os.ReadDir(base)
	if err != nil {
		return err
	}
	for _, e := range entries {
		dir := filepath.Join(base, e.Name())
		held, err := lockFolder(dir, syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			continue
		}
		if err == nil {
			err = errors.Join(os.RemoveAll(dir), held.Close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
