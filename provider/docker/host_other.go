//go:build !linux

package docker

import "os"

// growPipe does nothing, because only Linux can resize pipes.
func growPipe(*os.File) {}

// listenerPID returns 0, because the daemon runs in a VM on this platform.
func listenerPID(string) int { return 0 }

// freeBytes returns 0 (unknown), because Docker's data root is inside a VM on this platform.
func freeBytes(string) int64 { return 0 }
