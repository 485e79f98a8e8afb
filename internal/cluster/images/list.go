package images

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Preloaded finds a preloaded image by the last part of its repository.
func Preloaded(m nodespec.Manifest, name string) (string, error) {
	i := slices.IndexFunc(m.Images, func(r nodespec.ImageRecord) bool { return strings.Contains(r.Ref, "/"+name+":") })
	if i < 0 {
		return "", fmt.Errorf("it holds no %s image", name)
	}
	return m.Images[i].Ref, nil
}

// HasConformance reports whether a node image has the container images of conformance specs.
func HasConformance(m nodespec.Manifest) bool {
	_, err := Preloaded(m, "nautilus") // which no other has
	return err == nil
}

// ManifestOf reads what an image says it holds.
func ManifestOf(img provider.Image) (nodespec.Manifest, error) {
	text, ok := img.Labels[nodespec.LabelManifest]
	if !ok {
		return nodespec.Manifest{}, cluster.ErrNotNodeImage
	}
	if p := img.Labels[nodespec.LabelProtocol]; p != strconv.Itoa(nodespec.Protocol) {
		return nodespec.Manifest{}, fmt.Errorf("it speaks protocol %q and this kluster %d: %w", p, nodespec.Protocol, cluster.ErrRebuild)
	}
	var m nodespec.Manifest
	if err := json.Unmarshal([]byte(text), &m); err != nil {
		return nodespec.Manifest{}, fmt.Errorf("reading label %s: %w", nodespec.LabelManifest, err)
	}
	return m, nil
}

// LayersOf reads which folders of an image one layer alone makes up, each with
// that layer's diff ID.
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

// Info is a node image in the engine.
type Info struct {
	Ref      string            `json:"ref"`
	ID       string            `json:"id"`
	Size     int64             `json:"size"` // bytes
	Manifest nodespec.Manifest `json:"manifest"`
}

// Images lists the node images of the engine with what they hold.
func (m *Manager) Images(ctx context.Context) ([]Info, error) {
	imgs, err := m.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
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
				m.Reporter.Note("image %s: %v", ref, err)
				continue
			}
			infos = append(infos, Info{Ref: ref, ID: img.ID, Size: img.Size, Manifest: manifest})
		}
	}
	return infos, nil
}
