package cache

import (
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// Turns is a semaphore shared between processes. Each slot is a file lock, so a killed process
// releases its slot.
type Turns struct {
	// Dir is the cache directory, or "" for the default.
	Dir string
	// Of names the resource that the semaphore protects, such as a container engine.
	Of     string
	AtOnce int
	// Patience keeps a hung process from blocking the others. If no slot has been acquired for this
	// long, all waiting processes proceed without one.
	Patience time.Duration
}

// Take tries to acquire a slot without blocking. It returns a function that releases the slot, or
// nil if the caller must try again later. If file locking fails, Take lets the caller proceed.
func (t Turns) Take() (end func()) {
	c, err := Open(t.Dir)
	if err != nil {
		return func() {}
	}
	progressing := false
	for i := range t.AtOnce {
		file := filepath.Join(c.Dir, "locks", OutputName(fmt.Sprint("turn-", i), t.Of))
		lock := lockOf(file)
		isFree, err := lock.TryLock()
		if err != nil {
			return func() {}
		}
		if isFree {
			markUsed(file)
			return func() { lock.Close() }
		}
		if info, err := os.Stat(file); err == nil && time.Since(info.ModTime()).Abs() < t.Patience {
			progressing = true
		}
	}
	if progressing {
		return nil
	}
	return func() {}
}
