//go:build !linux

package host

import "runtime"

// PIDNamespace is the same for all processes.
func PIDNamespace() (string, error) { return runtime.GOOS, nil }
