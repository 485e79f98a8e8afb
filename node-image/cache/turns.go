package cache

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/host"
)

// Turns let only so many processes do one thing at once. A turn is a locked file, so that a
// killed process loses its own.
type Turns struct {
	// Dir is the cache's folder, "" for the usual one.
	Dir string
	// Of names what is shared, such as an engine.
	Of     string
	AtOnce int
	// Patience limits waiting, since holders may hang: when no turn has begun for that long,
	// everybody goes ahead.
	Patience time.Duration
}

// Take gives a turn until end is called, or nil if the caller must wait for one. Without a
// cache that can be locked nobody waits.
func (t Turns) Take() (end func()) {
	c, err := Open(t.Dir)
	if err != nil {
		return func() {}
	}
	moving := false
	for i := range t.AtOnce {
		file := filepath.Join(c.Dir, "locks", OutputName(fmt.Sprint("turn-", i), t.Of))
		switch end, err := tryLock(file, host.Lock{}); {
		case err == nil:
			markUsed(file)
			return end
		case !errors.Is(err, host.ErrLocked):
			return func() {}
		}
		if info, err := os.Stat(file); err == nil && time.Since(info.ModTime()).Abs() < t.Patience {
			moving = true
		}
	}
	if moving {
		return nil
	}
	return func() {}
}
