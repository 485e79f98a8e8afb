package e2erun

import (
	"fmt"
	"os"
	"slices"
	"sync"
)

// cleanups holds the functions to call when a run ends.
type cleanups struct {
	mu    sync.Mutex
	funcs []func()
}

func (c *cleanups) add(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.funcs = append(c.funcs, f)
}

// run calls the functions in reverse order, like defer.
func (c *cleanups) run() {
	for _, f := range slices.Backward(c.funcs) {
		f()
	}
}

// tempDir creates a directory that is removed when the run ends. Its name is short, because specs
// create sockets below it, whose paths are limited to 103 characters on macOS.
func (c *cleanups) tempDir() (string, error) {
	dir, err := os.MkdirTemp("", "e2e-")
	if err != nil {
		return "", fmt.Errorf("creating temporary directory: %w", err)
	}
	c.add(func() { os.RemoveAll(dir) })
	return dir, nil
}
