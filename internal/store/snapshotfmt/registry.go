package snapshotfmt

import (
	"context"
	"io"
	"slices"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Repository is the location of a snapshot in a registry.
type Repository struct {
	Ref     name.Reference
	Options []remote.Option
}

func (r Repository) with(ctx context.Context) []remote.Option {
	return append(slices.Clip(r.Options), remote.WithContext(ctx))
}

// Check returns an error if the registry is unreachable or the tag already exists.
func (r Repository) Check(ctx context.Context) error {
	_, err := remote.Head(r.Ref, r.with(ctx)...)
	if provider.NotPushedYet(err, r.Ref.Context(), r.with(ctx)) {
		return nil
	}
	if err != nil {
		return err
	}
	return failure.New(r.Ref.String()+" already exists", failure.Exit(failure.CodeUsage), failure.Hint("choose another tag"))
}

// Push uploads the layers that are missing from the repository and returns their total size. The
// tag is written last.
func (r Repository) Push(ctx context.Context, s *Snapshot) (added int64, err error) {
	pusher, err := remote.NewPusher(r.with(ctx)...)
	if err != nil {
		return 0, err
	}
	for _, d := range s.Content.layers() {
		b := &upload{d: d, write: func(w io.Writer) error { return s.source.Copy(ctx, Blob{d.Digest, d.Size}, w) }}
		layer, _ := partial.CompressedToLayer(b) // only wraps b, so it cannot fail
		if err := pusher.Upload(ctx, r.Ref.Context(), layer); err != nil {
			return 0, err
		}
		if b.sent.Load() {
			added += d.Size
		}
	}
	if err := pusher.Upload(ctx, r.Ref.Context(), static.NewLayer(encode.JSON(s.Content), contentType)); err != nil {
		return 0, err
	}
	text := s.Content.manifest()
	return added, pusher.Put(ctx, r.Ref, &remote.Descriptor{Descriptor: blobOf(text).as(types.OCIManifestSchema1), Manifest: text})
}

// upload is a layer to push. Its content is read only if the registry does not have it yet.
type upload struct {
	d     v1.Descriptor
	write func(io.Writer) error
	sent  atomic.Bool
}

func (u *upload) Digest() (v1.Hash, error)            { return u.d.Digest, nil }
func (u *upload) Size() (int64, error)                { return u.d.Size, nil }
func (u *upload) MediaType() (types.MediaType, error) { return u.d.MediaType, nil }

func (u *upload) Compressed() (io.ReadCloser, error) {
	u.sent.Store(true)
	r, w := io.Pipe()
	go func() { w.CloseWithError(u.write(w)) }()
	return r, nil
}

// Open reads the snapshot's metadata. Layers are pulled on demand.
func (r Repository) Open(ctx context.Context) (*Snapshot, error) {
	found, err := remote.Get(r.Ref, r.with(ctx)...)
	if provider.NotPublished(err, false) {
		return nil, failure.New("not found in the registry", failure.Exit(failure.CodeUsage))
	}
	if err != nil {
		return nil, err
	}
	return openArtifact(ctx, found.Manifest, r)
}

// Copy implements Source.
func (r Repository) Copy(ctx context.Context, b Blob, w io.Writer) error {
	layer, err := remote.Layer(r.Ref.Context().Digest(b.Digest.String()), r.with(ctx)...)
	if err != nil {
		return err
	}
	content, err := layer.Compressed()
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = io.CopyN(w, content, b.Size)
	return err
}

// Close implements Source.
func (Repository) Close() error { return nil }
