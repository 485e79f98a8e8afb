package imageparts

import (
	"archive/tar"
	"context"
	"io"
	"path"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// File is an executable on the host.
type File struct {
	Name    string
	Content *io.SectionReader
}

// Stage copies executables into agentapi.StagedDir, which must not exist. The caller removes the directory.
func Stage(ctx context.Context, title string, n cluster.Node, files ...File) error {
	layer := nodeimages.Layer{DiffID: path.Base(agentapi.StagedDir)}
	for _, f := range files {
		layer.Size += f.Content.Size()
	}
	read := func(ctx context.Context, _ map[string]bool, put func(context.Context, nodeimages.Layer, io.Reader) error) error {
		r, w := io.Pipe()
		defer r.Close() // ends the writer
		go func() { w.CloseWithError(archive(w, files)) }()
		return put(ctx, layer, r)
	}
	return send(ctx, n.Env, title, source{[]nodeimages.Layer{layer}, read}, []Target{{Node: n}}, (*node).skip, (*node).skip)
}

func archive(to io.Writer, files []File) error {
	w := tar.NewWriter(to)
	for _, f := range files {
		size := f.Content.Size()
		if err := w.WriteHeader(&tar.Header{Name: f.Name, Mode: 0o755, Size: size}); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(w, io.NewSectionReader(f.Content, 0, size), make([]byte, chunkSize)); err != nil {
			return err
		}
	}
	return w.Close()
}
