package docker

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// copyPerMount implements CopyTo for Podman. If the container is not running, it copies into each
// mount separately, because the files would otherwise end up hidden under the mounts.
func (p *Provider) copyPerMount(ctx context.Context, id, dir string, stream io.Reader) error {
	c, err := p.api.ContainerInspect(ctx, id)
	if err == nil && dir != "/" {
		_, err = p.api.ContainerStatPath(ctx, id, dir)
	}
	if err != nil {
		return err
	}
	var mounts []string
	for _, m := range c.Mounts {
		if _, inside := below(dir, m.Destination); inside {
			mounts = append(mounts, m.Destination)
		}
	}
	if c.State.Running && !c.State.Paused || len(mounts) == 0 {
		return p.copyTo(ctx, id, dir, stream)
	}
	parts, err := splitArchive(stream, dir, mounts)
	for _, at := range slices.Sorted(maps.Keys(parts)) {
		if err == nil {
			err = p.copyTo(ctx, id, at, parts[at])
		}
	}
	return err
}

// below returns the path of file relative to dir, and whether the file is inside dir.
func below(dir, file string) (string, bool) {
	return strings.CutPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

// splitArchive splits a tar stream destined for dir into one archive per mount point.
func splitArchive(stream io.Reader, dir string, mounts []string) (map[string]*bytes.Buffer, error) {
	parts, writers := map[string]*bytes.Buffer{}, map[string]*tar.Writer{}
	slices.Sort(mounts) // nested mounts come after their parents
	err := tarstream.Each(stream, func(h *tar.Header, r io.Reader) error {
		at, file := dir, path.Join(dir, h.Name)
		for _, mount := range mounts {
			if name, inside := below(mount, file); inside {
				at, h.Name = mount, name
			}
		}
		if h.Typeflag == tar.TypeLink {
			h.Linkname, _ = below(at, path.Join(dir, h.Linkname))
		}
		if parts[at] == nil {
			parts[at] = &bytes.Buffer{}
			writers[at] = tar.NewWriter(parts[at])
		}
		if err := writers[at].WriteHeader(h); err != nil {
			return err
		}
		_, err := io.Copy(writers[at], r)
		return err
	})
	for _, w := range writers {
		if err == nil {
			err = w.Close()
		}
	}
	return parts, err
}
