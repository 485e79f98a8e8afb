package nodeimages

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Preloaded returns the reference of the preloaded image whose repository ends in the given name.
func Preloaded(m nodespec.Manifest, name string) (string, error) {
	i := slices.IndexFunc(m.Images, func(r nodespec.ImageRecord) bool { return strings.Contains(r.Ref, "/"+name+":") })
	if i < 0 {
		return "", fmt.Errorf("image %s is not preloaded in the node image", name)
	}
	return m.Images[i].Ref, nil
}

// HasConformance reports whether a node image includes the container images for conformance tests.
func HasConformance(m nodespec.Manifest) bool {
	_, err := Preloaded(m, "nautilus") // only the conformance tests use this image
	return err == nil
}

// ManifestOf decodes the manifest from a node image's labels.
func ManifestOf(img provider.Image) (nodespec.Manifest, error) {
	text, ok := img.Labels[nodespec.LabelManifest]
	if !ok {
		return nodespec.Manifest{}, cluster.ErrNotNodeImage
	}
	if p := img.Labels[nodespec.LabelProtocol]; p != strconv.Itoa(nodespec.Protocol) {
		return nodespec.Manifest{}, fmt.Errorf("kluster-node protocol version is %q, expected %d: %w", p, nodespec.Protocol, cluster.ErrRebuild)
	}
	var m nodespec.Manifest
	if err := json.Unmarshal([]byte(text), &m); err != nil {
		return nodespec.Manifest{}, fmt.Errorf("reading label %s: %w", nodespec.LabelManifest, err)
	}
	return m, nil
}

// LayersOf returns a map from directory to layer diff ID, for each directory that the image stores
// in a layer of its own.
func LayersOf(img provider.Image) (map[string]string, error) {
	text, ok := img.Labels[nodespec.LabelLayers]
	if !ok {
		return nil, nil
	}
	var layers map[string]string
	if err := json.Unmarshal([]byte(text), &layers); err != nil {
		return nil, fmt.Errorf("reading label %s: %w", nodespec.LabelLayers, err)
	}
	return layers, nil
}

// Info describes a node image in the container engine.
type Info struct {
	Ref               string            `json:"ref"`
	ID                string            `json:"id"`
	Size              int64             `json:"size"` // bytes
	KubernetesVersion string            `json:"kubernetesVersion"`
	Manifest          nodespec.Manifest `json:"manifest"`
}

// List returns the node images in the container engine, with their manifests.
func List(ctx context.Context, env *cluster.Env) ([]Info, error) {
	imgs, err := env.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	infos := []Info{}
	for _, img := range imgs {
		for _, ref := range img.Refs {
			if !strings.HasPrefix(ref, nodespec.ImageRepository+":") {
				continue
			}
			manifest, err := ManifestOf(img)
			if err != nil {
				env.Reporter.Note("image %s: %v", ref, err)
				continue
			}
			infos = append(infos, Info{Ref: ref, ID: img.ID, Size: img.Size, KubernetesVersion: manifest.Kubernetes, Manifest: manifest})
		}
	}
	return infos, nil
}
