package registry

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// nameKey is the index annotation that holds an image's full reference.
const nameKey = "io.containerd.image.name"

// file is a manifest or blob in an OCI layout.
type file struct {
	path   string
	digest v1.Hash
	media  string
}

// served maps URL paths to the files of an OCI layout.
type served map[string]file

// readLayout indexes all images in an OCI layout directory.
func readLayout(dir string, log *slog.Logger) (served, error) {
	index := filepath.Join(dir, "index.json")
	text, err := os.ReadFile(index)
	if err != nil {
		return nil, err
	}
	list, err := v1.ParseIndexManifest(bytes.NewReader(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", index, err)
	}
	files, names := served{}, map[string]string{}
	for _, entry := range list.Manifests {
		tag, err := name.NewTag(entry.Annotations[nameKey], name.StrictValidation)
		if err != nil {
			return nil, fmt.Errorf("annotation %s of %s: %w", nameKey, entry.Digest, err)
		}
		here := tag.RepositoryStr() + ":" + tag.TagStr()
		if other := names[here]; other != "" {
			return nil, fmt.Errorf("%s and %s have the same repository path and tag", other, tag.Name())
		}
		names[here] = tag.Name()
		if err := files.add(dir, tag, entry); err != nil {
			return nil, fmt.Errorf("image %s: %w", tag.Name(), err)
		}
		log.Info("serving", "image", tag.Name(), "digest", entry.Digest)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s lists no images", index)
	}
	return files, nil
}

// add registers an image's manifest, by tag and by digest, and its blobs. All files must exist.
func (s served) add(dir string, tag name.Tag, entry v1.Descriptor) error {
	text, err := os.ReadFile(blobPath(dir, entry.Digest))
	if err != nil {
		return err
	}
	if got, _, err := v1.SHA256(bytes.NewReader(text)); err != nil || got != entry.Digest {
		return errors.Join(fmt.Errorf("manifest digest mismatch: got %s, want %s", got, entry.Digest), err)
	}
	manifest, err := v1.ParseManifest(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("parsing the manifest: %w", err)
	}
	repository := "/v2/" + tag.RepositoryStr()
	for _, reference := range []string{tag.TagStr(), entry.Digest.String()} {
		s[repository+"/manifests/"+reference] = file{blobPath(dir, entry.Digest), entry.Digest, string(entry.MediaType)}
	}
	for _, blob := range append(manifest.Layers, manifest.Config) {
		path := blobPath(dir, blob.Digest)
		if _, err := os.Stat(path); err != nil {
			return err
		}
		s[repository+"/blobs/"+blob.Digest.String()] = file{path, blob.Digest, "application/octet-stream"}
	}
	return nil
}

func blobPath(dir string, h v1.Hash) string { return filepath.Join(dir, "blobs", h.Algorithm, h.Hex) }
