package docker

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// archive is an image in the format that "docker load" reads.
type archive struct {
	ref, configName string
	config          []byte
	layers          []v1.Layer
	diffIDs         []string
}

// manifestEntry describes one image in an archive's manifest.json.
type manifestEntry struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// newArchive reads an image's metadata without reading its layers. It also validates ref, because
// Docker would reject an invalid reference only after storing the image.
func newArchive(ref string, img v1.Image) (*archive, error) {
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return nil, err
	}
	tag, ok := reference.TagNameOnly(named).(reference.NamedTagged)
	if !ok {
		return nil, fmt.Errorf("reference %q has no tag", ref)
	}
	config, err := img.RawConfigFile()
	if err != nil {
		return nil, err
	}
	file, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}
	layers, err := img.Layers()
	if err != nil {
		return nil, err
	}
	// Use the fully qualified name, because Podman would prefix a short name with localhost/.
	a := &archive{ref: tag.String(), config: config, configName: digest.FromBytes(config).Encoded() + ".json", layers: layers}
	for _, id := range file.RootFS.DiffIDs {
		a.diffIDs = append(a.diffIDs, id.String())
	}
	if len(a.diffIDs) != len(layers) {
		return nil, fmt.Errorf("image has %d layers, but its config lists %d", len(layers), len(a.diffIDs))
	}
	return a, nil
}

// entry is one file in an archive.
type entry struct {
	name string
	size int64
	open func() (io.ReadCloser, error)
}

// archivePlan lists the files to write to an archive.
type archivePlan []entry

// plan lists the files to send to Docker. The skip argument is the number of base layers to omit.
// The manifest still lists every layer.
func (a *archive) plan(skip int) (archivePlan, error) {
	var plan archivePlan
	manifest := manifestEntry{Config: a.configName, RepoTags: []string{a.ref}}
	seen := map[string]bool{}
	for i, layer := range a.layers {
		name := layerFile(a.diffIDs[i])
		manifest.Layers = append(manifest.Layers, name)
		if i < skip || seen[name] {
			continue
		}
		seen[name] = true
		e, err := layerEntry(name, layer)
		if err != nil {
			return nil, fmt.Errorf("layer %s: %w", a.diffIDs[i], err)
		}
		plan = append(plan, e)
	}
	return append(plan, bytesEntry(a.configName, a.config), bytesEntry("manifest.json", encode.JSON([]manifestEntry{manifest}))), nil
}

func (plan archivePlan) size() (bytes int64) {
	for _, e := range plan {
		bytes += e.size
	}
	return bytes
}

func layerFile(diffID string) string { return strings.TrimPrefix(diffID, digestPrefix) + ".tar" }

// layerEntry returns the archive entry for a layer. The layer stays compressed, so that its size is
// known without reading the data. The exception is zstd: older Docker versions cannot read it, so
// those layers are decompressed.
func layerEntry(name string, layer v1.Layer) (entry, error) {
	mediaType, err := layer.MediaType()
	if err != nil {
		return entry{}, err
	}
	if mediaType == types.OCILayerZStd {
		size, err := partial.UncompressedSize(layer)
		return entry{name, size, layer.Uncompressed}, err
	}
	size, err := layer.Size()
	return entry{name, size, layer.Compressed}, err
}

func bytesEntry(name string, data []byte) entry {
	return entry{name, int64(len(data)), func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(data)), nil
	}}
}

// write streams the files as a tar archive. It calls progress with the number of bytes written.
func (plan archivePlan) write(w io.Writer, progress func(done, total int64)) error {
	count := &counter{progress: progress, total: plan.size()}
	tw := tar.NewWriter(w)
	for _, e := range plan {
		if err := e.write(tw, count); err != nil {
			return fmt.Errorf("sending %s: %w", e.name, err)
		}
	}
	return tw.Close()
}

func (e entry) write(tw *tar.Writer, count *counter) error {
	r, err := e.open()
	if err != nil {
		return err
	}
	defer r.Close()
	if err := tw.WriteHeader(&tar.Header{Name: e.name, Mode: 0o644, Size: e.size, Typeflag: tar.TypeReg}); err != nil {
		return err
	}
	_, err = io.Copy(io.MultiWriter(tw, count), r)
	return err
}

// counter is a writer that counts bytes and reports progress.
type counter struct {
	done, total int64
	progress    func(done, total int64)
}

func (c *counter) Write(b []byte) (int, error) {
	c.done += int64(len(b))
	if c.progress != nil {
		c.progress(c.done, c.total)
	}
	return len(b), nil
}
