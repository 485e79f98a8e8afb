//go:build !linux

package host

import (
	"errors"
	"os"
	"os/exec"
)

// PassFile writes content to a temporary file that only the current user can read, and returns its
// path. free removes the file.
func PassFile(_ *exec.Cmd, name string, content []byte) (path string, free func(), err error) {
	f, err := os.CreateTemp("", name+"-*") // mode 0600
	if err != nil {
		return "", nil, err
	}
	free = func() { os.Remove(f.Name()) }
	_, err = f.Write(content)
	if err = errors.Join(err, f.Close()); err != nil {
		free()
		return "", nil, err
	}
	return f.Name(), free, nil
}
