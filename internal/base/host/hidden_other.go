//go:build !linux

package host

// createHidden creates a named file because O_TMPFILE is Linux-only.
var createHidden = createNamed
