//go:build !linux

package host

// createHidden has to name the file at once here.
var createHidden = createNamed
