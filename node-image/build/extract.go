package build

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// readMember returns the content and mode of a file in a tar archive, following relative symlinks.
func readMember(archive, name string) (data []byte, mode int64, err error) {
	found := false
	err = tarstream.EachInFile(archive, func(h *tar.Header, r io.Reader) (err error) {
		switch found = h.Name == name; {
		case !found:
			return nil
		case h.Typeflag == tar.TypeSymlink && !path.IsAbs(h.Linkname):
			data, mode, err = readMember(archive, path.Join(path.Dir(name), h.Linkname))
		default:
			mode = h.Mode
			data, err = io.ReadAll(r)
		}
		if err != nil {
			return err
		}
		return fs.SkipAll
	})
	if err == nil && !found {
		err = fmt.Errorf("archive %s does not contain %s", archive, name)
	}
	return data, mode, err
}
