package main

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	"go.podman.io/image/v5/docker/archive"
	"go.podman.io/image/v5/oci/layout"
	"go.podman.io/image/v5/types"
	"go.podman.io/storage"
)

// Annotations that name an image in an OCI layout. nameKey holds a full reference; tagKey may hold
// just a tag.
const (
	nameKey = "io.containerd.image.name"
	tagKey  = "org.opencontainers.image.ref.name"
)

// importFolder imports the images of an OCI layout.
func importFolder(ctx context.Context, store storage.Store, dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, "index.json"))
	if err != nil {
		return fmt.Errorf("input is not an OCI layout or a Docker archive: %w", err)
	}
	var index struct {
		Manifests []struct {
			Annotations map[string]string `json:"annotations"`
		} `json:"manifests"`
	}
	if err := json.Unmarshal(text, &index); err != nil {
		return fmt.Errorf("reading the layout's index: %w", err)
	}
	var images []named
	for i, m := range index.Manifests {
		name := m.Annotations[nameKey]
		if tag := m.Annotations[tagKey]; name == "" && strings.ContainsAny(tag, ":/") {
			name = tag
		}
		if name == "" {
			return fmt.Errorf("image %d of the layout has no name (annotation %s)", i+1, nameKey)
		}
		from, err := layout.NewIndexReference(dir, i)
		if err != nil {
			return fmt.Errorf("image %s: %w", name, err)
		}
		images = append(images, named{name, from})
	}
	return importAll(ctx, store, images)
}

// importDocker imports the images of a Docker archive.
func importDocker(ctx context.Context, store storage.Store, file string) (err error) {
	reader, err := archive.NewReader(&types.SystemContext{}, file)
	if err != nil {
		return fmt.Errorf("reading the archive: %w", err)
	}
	defer func() { err = errors.Join(err, reader.Close()) }()
	list, err := reader.List()
	if err != nil {
		return fmt.Errorf("reading the archive: %w", err)
	}
	var images []named
	for _, refs := range list {
		for _, from := range refs {
			if from.DockerReference() != nil {
				images = append(images, named{from.DockerReference().String(), from})
			}
		}
	}
	return importAll(ctx, store, images)
}

func save(name string, r io.Reader) (err error) {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	_, err = io.Copy(f, r)
	return err
}

// each iterates over the entries of a tar file. It stops when the callback fails or returns false.
func each(file string, do func(h *tar.Header, r io.Reader) (more bool, err error)) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	for tr := tar.NewReader(f); ; {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if more, err := do(h, tr); err != nil || !more {
			return err
		}
	}
}

func hasMember(file, name string) (found bool, err error) {
	err = each(file, func(h *tar.Header, _ io.Reader) (bool, error) {
		found = path.Clean(h.Name) == name
		return !found, nil
	})
	return found, err
}

// unpack extracts the regular files of a tar file into dir. It rejects paths that escape dir.
func unpack(file, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return each(file, func(h *tar.Header, r io.Reader) (bool, error) {
		if h.Typeflag != tar.TypeReg {
			return true, nil
		}
		name := path.Clean(h.Name)
		if err := root.MkdirAll(path.Dir(name), 0o700); err != nil {
			return false, err
		}
		f, err := root.Create(name)
		if err != nil {
			return false, err
		}
		_, err = io.Copy(f, r)
		return true, errors.Join(err, f.Close())
	})
}
