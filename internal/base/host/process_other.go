//go:build !linux

package host

import "runtime"

// PIDNamespace returns a constant: only Linux has PID namespaces.
func PIDNamespace() (string, error) { return runtime.GOOS, nil }
