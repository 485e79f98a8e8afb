package imagestream

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
)

// maxDepth limits how deeply OCI image indexes may be nested.
const maxDepth = 4

// readIndex reads the index of an OCI layout.
func (s *files) readIndex(want v1.Platform) error {
	text, err := s.tree.text(indexFile)
	if err != nil {
		return err
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("%s: %w", indexFile, err)
	}
	for _, d := range index.Manifests {
		names, err := namesOf(d)
		if err != nil {
			return err
		}
		picked, err := s.pick(d, want, cmp.Or(cmp.Or(names...), d.Digest.String()), maxDepth)
		if err != nil {
			return err
		}
		if picked == nil {
			continue // an attestation
		}
		if err := s.readManifest(*picked, names, d.Digest, want); err != nil {
			return fmt.Errorf("image %s: %w", picked.Digest, err)
		}
	}
	return nil
}

// namesOf returns the image name from an index entry's annotations. It ignores a bare tag.
func namesOf(d v1.Descriptor) ([]string, error) {
	name := d.Annotations[nameKey]
	if ref := d.Annotations[tagKey]; name == "" && strings.ContainsAny(ref, ":/") {
		name = ref
	}
	if name == "" {
		return nil, nil
	}
	return qualifiedNames([]string{name})
}

// pick returns the manifest for a platform, or nil if d is not an image.
func (s *files) pick(d v1.Descriptor, want v1.Platform, name string, depth int) (*v1.Descriptor, error) {
	if !d.MediaType.IsIndex() {
		if isAttestation(d) || !d.MediaType.IsImage() {
			return nil, nil
		}
		return &d, nil
	}
	if depth == 0 {
		return nil, fmt.Errorf("image %s: indexes are nested too deeply", name)
	}
	text, err := s.blobText(d)
	if err != nil {
		return nil, fmt.Errorf("image %s: %w", name, err)
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("image %s: parsing index: %w", name, err)
	}
	wrong := &PlatformError{Name: name, Want: formatPlatform(want)}
	for _, m := range index.Manifests {
		if isAttestation(m) {
			continue
		}
		if m.Platform != nil && CheckPlatform(name, *m.Platform, want) != nil {
			wrong.Have = append(wrong.Have, formatPlatform(*m.Platform))
			continue
		}
		if _, ok := s.tree.size(blob(m.Digest)); !ok {
			continue // the image was saved for only some of its platforms
		}
		return s.pick(m, want, name, depth-1)
	}
	if len(wrong.Have) == 0 {
		return nil, fmt.Errorf("image %s: all manifests listed in its index are missing", name)
	}
	return nil, wrong
}

// isAttestation reports whether d is a BuildKit attestation. An index lists attestations alongside
// images, but attestations have no platform.
func isAttestation(d v1.Descriptor) bool {
	return d.Platform != nil && d.Platform.OS == "unknown" || d.Annotations["vnd.docker.reference.type"] != ""
}

// blobText reads a small blob and verifies its digest.
func (s *files) blobText(d v1.Descriptor) ([]byte, error) {
	if err := valid(d); err != nil {
		return nil, err
	}
	text, err := s.tree.text(blob(d.Digest))
	if err != nil {
		return nil, err
	}
	if hashOf(text) != d.Digest {
		return nil, fmt.Errorf("%s: %w", blob(d.Digest), errDigest)
	}
	return text, nil
}

func valid(d v1.Descriptor) error {
	if err := digest.Digest(d.Digest.String()).Validate(); err != nil || d.Digest.Algorithm != "sha256" {
		return fmt.Errorf("%q is not a SHA-256 digest", d.Digest)
	}
	return nil
}

// readManifest adds an image. top is the digest of its index, if it has one, or else of d.
func (s *files) readManifest(d v1.Descriptor, names []string, top v1.Hash, want v1.Platform) error {
	text, err := s.blobText(d)
	if err != nil {
		return fmt.Errorf("reading manifest: %w", err)
	}
	m, err := v1.ParseManifest(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("reading manifest: %w", err)
	}
	config, err := s.blobText(m.Config)
	if err != nil {
		return fmt.Errorf("reading config: %w", err)
	}
	img := &Image{Names: names, ID: m.Config.Digest, Manifest: text, Media: d.MediaType, Layers: make([]Layer, len(m.Layers))}
	for _, name := range names {
		if named, err := reference.ParseNamed(name); err == nil {
			img.Digests = append(img.Digests, named.Name()+"@"+top.String())
		}
	}
	if err := img.setConfig(config, &want); err != nil {
		return err
	}
	for i, l := range m.Layers {
		if err := s.ociLayer(&img.Layers[i], l); err != nil {
			return fmt.Errorf("layer %d: %w", i+1, err)
		}
	}
	s.add(img)
	return nil
}

func (s *files) ociLayer(l *Layer, d v1.Descriptor) error {
	if err := valid(d); err != nil {
		return err
	}
	size, ok := s.tree.size(blob(d.Digest))
	if !ok {
		return fmt.Errorf("%s: %w", blob(d.Digest), errNoFile)
	}
	if size != d.Size {
		return fmt.Errorf("%s has %d bytes, but the manifest specifies %d", blob(d.Digest), size, d.Size)
	}
	l.Digest, l.Size, l.Media = d.Digest, d.Size, cmp.Or(d.MediaType, types.OCILayer)
	s.layer[l.Digest] = blob(d.Digest)
	return nil
}
