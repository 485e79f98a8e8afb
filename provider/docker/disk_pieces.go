package docker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/vbatts/tar-split/tar/storage"

	"github.com/kluster-project/kluster/internal/base/splice"
)

// diskPart is a segment of a layer's tar file: either literal bytes or a file in the layer's
// directory.
type diskPart struct {
	text []byte
	file string
	size int64 // file size
}

// add appends a tar-split entry to l.parts. It ignores the entry's checksum, because consumers
// verify the digest of the whole layer.
func (l *diskLayer) add(entry *storage.Entry) {
	if entry.Type != storage.SegmentType {
		if entry.Size > 0 {
			l.parts = append(l.parts, diskPart{file: strings.TrimPrefix(filepath.Clean("/"+entry.GetName()), "/"), size: entry.Size})
		}
		return
	}
	if last := len(l.parts) - 1; last >= 0 && l.parts[last].file == "" {
		l.parts[last].text = append(l.parts[last].text, entry.Payload...)
		return
	}
	l.parts = append(l.parts, diskPart{text: entry.Payload})
}

// pieces streams the layer's tar file, rebuilding it from the layer's directory.
func (l *diskLayer) pieces(ctx context.Context) splice.Seq {
	return func(yield func(splice.Piece, error) bool) {
		dir, err := os.OpenRoot(l.dir) // symlinks cannot escape the directory
		if err != nil {
			yield(splice.Piece{}, err)
			return
		}
		defer dir.Close()
		for _, p := range l.parts {
			switch {
			case ctx.Err() != nil:
				yield(splice.Piece{}, context.Cause(ctx))
				return
			case p.file != "" && !p.open(dir, yield), p.file == "" && !yield(splice.Piece{Text: p.text}, nil):
				return
			}
		}
	}
}

// open opens p.file, checks its type and size, and passes it to yield.
func (p diskPart) open(dir *os.Root, yield func(splice.Piece, error) bool) bool {
	f, err := dir.Open(p.file)
	if err != nil {
		yield(splice.Piece{}, err)
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	if err == nil {
		err = p.check(info)
	}
	return yield(splice.Piece{File: f, Size: p.size}, err) && err == nil
}

func (p diskPart) check(info os.FileInfo) error {
	if !info.Mode().IsRegular() || info.Size() != p.size {
		return fmt.Errorf("%s has changed since the layer was created", p.file)
	}
	return nil
}
