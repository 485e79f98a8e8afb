package build

import (
	"archive/tar"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"

	"github.com/moby/go-archive/compression"

	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// maxLinks is the maximum number of links to follow, which guards against link cycles.
const maxLinks = 8

// unpackMember extracts one file from a .tar.gz or .tar.zst, following links within the archive.
func unpackMember(archive, member, file string) error {
	for range maxLinks {
		target, err := copyMember(archive, member, file)
		if err != nil {
			return fmt.Errorf("unpacking a release: %w", err)
		}
		if target == "" {
			return nil
		}
		member = target
	}
	return fmt.Errorf("unpacking a release: too many links while resolving %s", member)
}

// copyMember extracts a regular file from an archive. If the member is a link, it returns the
// link's target instead, because the target may be earlier in the stream.
func copyMember(archive, member, file string) (target string, err error) {
	found := false
	err = readDecompressed(os.Open, archive, func(r io.Reader) error {
		return tarstream.Each(r, func(h *tar.Header, r io.Reader) (err error) {
			switch {
			case path.Join("/", h.Name) != path.Join("/", member), h.Typeflag != tar.TypeReg && h.Linkname == "":
				return nil
			case h.Typeflag == tar.TypeReg:
				err = writeFile(file, r)
			case h.Typeflag == tar.TypeSymlink && !path.IsAbs(h.Linkname):
				target = path.Join(path.Dir(member), h.Linkname)
			default:
				target = h.Linkname
			}
			found = true
			if err != nil {
				return err
			}
			return fs.SkipAll
		})
	})
	if err == nil && !found {
		err = fmt.Errorf("%s is not in the archive", member)
	}
	return target, err
}

// readDecompressed opens a file that may be compressed, and passes the decompressed content to
// the read callback.
func readDecompressed[F fs.File](open func(string) (F, error), name string, read func(io.Reader) error) error {
	f, err := open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	plain, err := compression.DecompressStream(f)
	if err != nil {
		return err
	}
	defer plain.Close()
	return read(plain)
}
