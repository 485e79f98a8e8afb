package build

import (
	"archive/tar"
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/kluster-project/kluster/internal/base/limit"
)

// eachMember calls do with every entry of a tar stream, and reads the stream to its end.
func eachMember(r io.Reader, do func(h *tar.Header, r io.Reader) error) error {
	for tr := tar.NewReader(r); ; {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, r)
			return err
		}
		if err != nil {
			return fmt.Errorf("reading a tar stream: %w", err)
		}
		if err := do(h, tr); err != nil {
			return err
		}
	}
}

// errNoMember reports that an archive does not contain the requested file.
var errNoMember = errors.New("not in the archive")

// maxLinks limits link resolution, to stop at cycles.
const maxLinks = 8

// unpackMember extracts one file from a .tar.gz or .tar.zst, following links within the archive. It
// returns errNoMember if the file is missing.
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

// copyMember extracts a regular file. For a link it returns the target instead, because the target
// may be earlier in the stream.
func copyMember(archive, member, file string) (target string, err error) {
	f, err := os.Open(archive)
	if err != nil {
		return "", err
	}
	defer f.Close()
	plain, err := decompress(bufio.NewReader(f))
	if err != nil {
		return "", err
	}
	defer plain.Close()
	for tr := tar.NewReader(plain); ; {
		switch h, err := tr.Next(); {
		case errors.Is(err, io.EOF):
			return "", fmt.Errorf("%s is %w", member, errNoMember)
		case err != nil:
			return "", err
		case path.Join("/", h.Name) != path.Join("/", member):
		case h.Typeflag == tar.TypeReg:
			return "", writeFile(file, tr)
		case h.Typeflag == tar.TypeSymlink && !path.IsAbs(h.Linkname):
			return path.Join(path.Dir(member), h.Linkname), nil
		case h.Linkname != "":
			return h.Linkname, nil
		}
	}
}

const (
	gzipMagic = "\x1f\x8b"
	zstdMagic = "\x28\xb5\x2f\xfd"
)

// decompress returns a reader for a gzip, zstd or uncompressed stream.
func decompress(r *bufio.Reader) (io.ReadCloser, error) {
	head, _ := r.Peek(len(zstdMagic)) // the next read reports the error
	switch {
	case strings.HasPrefix(string(head), gzipMagic):
		return gzip.NewReader(r)
	case string(head) != zstdMagic:
		return io.NopCloser(r), nil
	}
	zr, err := zstd.NewReader(r, zstd.WithDecoderMaxWindow(limit.ZstdWindow))
	if err != nil {
		return nil, err
	}
	return zr.IOReadCloser(), nil
}
