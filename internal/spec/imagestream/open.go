package imagestream

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/splice"
)

// Opener is an optional interface for a Source whose layers can be read concurrently.
type Opener interface {
	// Open opens the wanted layers. It returns errors.ErrUnsupported if they are only available
	// through Read. After Open, the images are fully populated.
	Open(ctx context.Context, wanted map[v1.Hash]bool) (Opened, error)
}

// Opened is a set of open layer files. Whoever consumes the layers must verify their digests.
type Opened interface {
	// Layer returns the content of a wanted layer.
	Layer(ctx context.Context, l Layer) splice.Seq
	io.Closer
}

// Pieces returns the bytes that a Stream would write for the wanted layers, as a splice.Seq. Each
// image's layers are ordered from the base layer up. If ctx is canceled, the manifests are omitted,
// so that the receiver creates no images.
func Pieces(ctx context.Context, all []*Image, wanted map[v1.Hash]bool, from Opened) splice.Seq {
	return func(yield func(splice.Piece, error) bool) {
		var text bytes.Buffer
		s := NewStream(&text, all)
		for _, l := range layersOf(all, wanted) {
			text.Reset()
			_, err := s.Layer(l)
			if !yield(splice.Piece{Text: text.Bytes()}, err) || err != nil || !layer(ctx, l, from.Layer(ctx, l), yield) {
				return
			}
		}
		if err := context.Cause(ctx); err != nil {
			yield(splice.Piece{}, err)
			return
		}
		text.Reset()
		err := s.Close(all)
		yield(splice.Piece{Text: text.Bytes()}, err)
	}
}

// layer passes a layer's content to yield chunk by chunk, and checks that the total size equals
// l.Size. It stops early if ctx is canceled.
func layer(ctx context.Context, l Layer, content splice.Seq, yield func(splice.Piece, error) bool) bool {
	left := l.Size
	for p, err := range content {
		left -= int64(len(p.Text)) + p.Size
		switch {
		case ctx.Err() != nil:
			err = context.Cause(ctx)
		case err == nil && left < 0:
			err = errDigest
		}
		if err != nil {
			err = fmt.Errorf("layer %s: %w", l.Digest, err)
		}
		if !yield(p, err) || err != nil {
			return false
		}
	}
	if left != 0 {
		yield(splice.Piece{}, fmt.Errorf("layer %s: %w", l.Digest, errDigest))
	}
	return left == 0
}

// layersOf returns the wanted layers without duplicates.
func layersOf(all []*Image, wanted map[v1.Hash]bool) (layers []Layer) {
	had := map[v1.Hash]bool{}
	for _, img := range all {
		for _, l := range img.Layers {
			if wanted[l.Digest] && !had[l.Digest] {
				had[l.Digest] = true
				layers = append(layers, l)
			}
		}
	}
	return layers
}

// Open implements Opener.
func (s *files) Open(context.Context, map[v1.Hash]bool) (Opened, error) {
	shared, err := s.tree.share()
	if err != nil {
		return nil, err
	}
	return openFiles{s, shared}, nil
}

// openFiles provides the layers of an open image archive or directory.
type openFiles struct {
	*files
	shared
}

func (o openFiles) Layer(_ context.Context, l Layer) splice.Seq { return o.content(o.layer[l.Digest]) }

// shared is an image archive or directory that is open for concurrent reads.
type shared interface {
	content(name string) splice.Seq
	io.Closer
}

func (t *archiveTree) share() (shared, error) {
	if t.once {
		return nil, errors.ErrUnsupported
	}
	f, err := os.Open(t.path)
	if err != nil {
		return nil, err
	}
	return sharedArchive{t, f}, nil
}

type sharedArchive struct {
	*archiveTree
	file *os.File
}

func (t sharedArchive) Close() error { return t.file.Close() }

func (t sharedArchive) content(name string) splice.Seq {
	file := t.files[t.real(name)]
	return func(yield func(splice.Piece, error) bool) {
		yield(splice.Piece{File: t.file, Offset: file.at, Size: file.size}, nil)
	}
}

func (t dirTree) share() (shared, error) { return t, nil }

func (t dirTree) content(name string) splice.Seq {
	return func(yield func(splice.Piece, error) bool) {
		f, err := t.open(name)
		if err != nil {
			yield(splice.Piece{}, err)
			return
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			yield(splice.Piece{}, err)
			return
		}
		yield(splice.Piece{File: f, Size: info.Size()}, nil)
	}
}

// Close does nothing: a dirTree keeps no files open.
func (t dirTree) Close() error { return nil }
