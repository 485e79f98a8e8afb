package cache

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
)

// OwnMounts returns process attributes that give a command its own mount namespace, so that its
// mounts disappear even if it is killed. OwnMounts returns nil if this process cannot create a
// namespace. That is safe, because the command then cannot mount anything either.
func OwnMounts(ctx context.Context) *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	try := exec.CommandContext(ctx, "true")
	try.SysProcAttr = attr
	if os.Geteuid() != 0 || try.Run() != nil {
		return nil
	}
	return attr
}

// unmountBelow unmounts everything under dir, so that dir can be removed.
func unmountBelow(dir string) error {
	mounts, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	var below []string
	for line := range strings.Lines(string(mounts)) {
		fields := strings.Fields(line)
		if path := strings.ReplaceAll(fields[1], `\040`, " "); strings.HasPrefix(path, dir+"/") {
			below = append(below, path)
		}
	}
	for _, path := range slices.Backward(below) { // in reverse order, because later mounts cover earlier ones
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			return fmt.Errorf("unmounting %s: %w", path, err)
		}
	}
	return nil
}
