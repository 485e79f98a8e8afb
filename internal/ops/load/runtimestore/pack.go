package runtimestore

import (
	"archive/tar"
	"context"
	"io"
	"maps"
	"path"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Layer is an unpacked image layer. Its directory stays readable after the runtime has stopped.
type Layer struct {
	// Chain is the layer's chain ID in the runtime.
	Chain string
	dir   string
	store Store
}

// Pack writes the layer as an uncompressed OCI layer. Each call writes the same bytes, but they
// differ from those that the runtime unpacked.
func (l Layer) Pack(ctx context.Context, w io.Writer) error {
	archive := func(w io.Writer) error {
		cmd := provider.Command{Args: []string{l.dir}, Stdout: w}
		return l.store.Node.Script(ctx, localvolume.TarCommand+` -C "$1" .`, cmd)
	}
	return snapshotfmt.Pipe(archive, func(r io.Reader) error { return toLayer(w, r) })
}

// toLayer converts a tar archive of an overlayfs directory to an OCI layer.
func toLayer(w io.Writer, r io.Reader) error {
	out := tar.NewWriter(w)
	whiteouts, buf := sets.New[string](), make([]byte, 256<<10)
	err := tarstream.Drain(r, func(h *tar.Header, content io.Reader) error {
		for _, h := range layerEntries(h, whiteouts) {
			if err := out.WriteHeader(h); err != nil {
				return err
			}
		}
		_, err := io.CopyBuffer(out, content, buf)
		return err
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// layerEntries converts an overlayfs file to OCI layer entries. overlayfs marks a deleted file with
// a 0:0 device and an opaque directory with an xattr. OCI uses whiteout files for both.
func layerEntries(h *tar.Header, whiteouts sets.Set[string]) []*tar.Header {
	const attribute = "SCHILY.xattr."
	h.Name = path.Clean(h.Name)
	if h.Typeflag == tar.TypeLink {
		h.Linkname = path.Clean(h.Linkname)
	}
	if h.Typeflag == tar.TypeChar && h.Devmajor == 0 && h.Devminor == 0 || h.Typeflag == tar.TypeLink && whiteouts.Has(h.Linkname) {
		whiteouts.Insert(h.Name)
		return []*tar.Header{{Name: path.Join(path.Dir(h.Name), ".wh."+path.Base(h.Name))}}
	}
	if h.Name == "." {
		return nil
	}
	opaque := h.PAXRecords[attribute+"trusted.overlay.opaque"] == "y" || h.PAXRecords[attribute+"user.overlay.opaque"] == "y"
	h.Xattrs = nil //nolint:staticcheck // the writer would otherwise restore the xattrs deleted below
	maps.DeleteFunc(h.PAXRecords, func(key, _ string) bool {
		return !strings.HasPrefix(key, attribute) || strings.Contains(key, ".overlay.") || key == attribute+"security.selinux"
	})
	h.Format = tar.FormatPAX
	if opaque {
		return []*tar.Header{h, {Name: path.Join(h.Name, ".wh..wh..opq")}}
	}
	return []*tar.Header{h}
}
