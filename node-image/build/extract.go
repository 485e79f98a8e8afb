package build

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
)

// readMember returns the content and mode of a file in a tar archive, following relative symlinks.
func readMember(archive, name string) ([]byte, int64, error) {
	f, err := os.Open(archive)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	tr := tar.NewReader(f)
	for {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return nil, 0, fmt.Errorf("archive %s does not contain %s", archive, name)
		}
		if err != nil {
			return nil, 0, fmt.Errorf("%s: %w", archive, err)
		}
		if h.Name == name && h.Typeflag == tar.TypeSymlink && !path.IsAbs(h.Linkname) {
			return readMember(archive, path.Join(path.Dir(name), h.Linkname))
		}
		if h.Name == name {
			data, err := io.ReadAll(tr)
			return data, h.Mode, err
		}
	}
}
