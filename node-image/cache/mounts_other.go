//go:build !linux

package cache

import (
	"context"
	"syscall"
)

// OwnMounts returns nil, because builds mount file systems only on Linux.
func OwnMounts(context.Context) *syscall.SysProcAttr { return nil }

func unmountBelow(string) error { return nil }
