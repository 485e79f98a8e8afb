package snapshot

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Nodes store layers only as unpacked overlayfs directories. Repacking a layer yields the same
// files but a different digest, so the image config is rewritten with the new digests.

// saveImage adds an image to the snapshot. The "known" map caches the layers already saved.
func (s *saver) saveImage(ctx context.Context, img imageOnNode, known map[string]snapshotfmt.Layer) (saved snapshotfmt.Image, err error) {
	var text bytes.Buffer
	request := provider.Command{Args: []string{digest.Digest(img.ID).Encoded()}, Stdout: &text}
	if err := innode.Script(ctx, s.Provider, img.node.ID, img.runtime.ReadScript()+`config "$1"`, request); err != nil {
		return saved, err
	}
	var fields map[string]json.RawMessage
	var files v1.RootFS
	if err := json.Unmarshal(text.Bytes(), &fields); err != nil {
		return saved, fmt.Errorf("parsing the image config: %w", err)
	}
	if err := json.Unmarshal(fields["rootfs"], &files); err != nil {
		return saved, fmt.Errorf("parsing the image's layer list: %w", err)
	}
	saved = snapshotfmt.Image{Tags: img.Tags, Digests: img.Digests}
	chain, upTo := "", []string{}
	for i, id := range files.DiffIDs {
		chain, upTo = imagestream.Chain(chain, id), append(upTo, id.Hex)
		if _, ok := known[chain]; !ok {
			if known[chain], err = s.saveLayer(ctx, img, chain, upTo); err != nil {
				return saved, err
			}
		}
		saved.Layers, files.DiffIDs[i] = append(saved.Layers, known[chain]), known[chain].DiffID
	}
	fields["rootfs"] = encode.JSON(files)
	saved.Config, err = s.draft.AddBytes(encode.JSON(fields))
	return saved, err
}

func (s *saver) saveLayer(ctx context.Context, img imageOnNode, chain string, diffIDs []string) (snapshotfmt.Layer, error) {
	script := img.runtime.ReadScript() + `dir=$(layer "$@"); ` + localvolume.TarCommand + ` -C "${dir:?}" .`
	pack := func(w io.Writer) error {
		return innode.Script(ctx, s.Provider, img.node.ID, script, provider.Command{Args: append([]string{digest.Digest(chain).Encoded()}, diffIDs...), Stdout: w})
	}
	sum := digest.Canonical.Digester()
	blob, err := s.draft.Add(func(w io.Writer) error {
		return snapshotfmt.Pipe(pack, func(r io.Reader) error { return toLayer(io.MultiWriter(w, sum.Hash()), r) })
	})
	return snapshotfmt.Layer{Blob: blob, Chain: chain, DiffID: v1.Hash{Algorithm: "sha256", Hex: sum.Digest().Encoded()}}, err
}

// toLayer converts a tar archive of an overlayfs directory to an OCI layer.
func toLayer(w io.Writer, r io.Reader) error {
	in, out := tar.NewReader(r), tar.NewWriter(w)
	whiteouts, buf := sets.New[string](), make([]byte, 256<<10)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			if _, err := io.Copy(io.Discard, r); err != nil { // drain tar's trailing padding
				return err
			}
			return out.Close()
		}
		if err != nil {
			return err
		}
		for _, h := range layerEntries(h, whiteouts) {
			if err := out.WriteHeader(h); err != nil {
				return err
			}
		}
		if _, err := io.CopyBuffer(out, in, buf); err != nil {
			return err
		}
	}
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
