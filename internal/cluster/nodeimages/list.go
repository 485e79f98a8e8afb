package nodeimages

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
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
	// Only the conformance tests use these images. CRI-O may lack nautilus, which shares layers with kitten.
	return slices.ContainsFunc(m.Images, func(img nodespec.ImageRecord) bool {
		return slices.Contains([]string{"nautilus", "sample-apiserver"}, nodeimage.ShortName(img.Ref))
	})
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
	// Custom names the user's own binaries and container images in the image.
	Custom []string `json:"custom,omitempty"`
}

func infoOf(ref string, img provider.Image) (Info, error) {
	manifest, err := ManifestOf(img)
	if err != nil {
		return Info{}, fmt.Errorf("image %s: %w", ref, err)
	}
	info := Info{Ref: ref, ID: img.ID, Size: img.Size, KubernetesVersion: manifest.Kubernetes, Manifest: manifest}
	for _, c := range xslices.Filter(manifest.Components, isCustom) {
		info.Custom = append(info.Custom, c.Name)
	}
	for _, user := range manifest.UserImages {
		info.Custom = append(info.Custom, user.Ref)
	}
	return info, nil
}

// List returns the node images in the container engine, with their manifests. An image is listed under
// each of its tags, or under its digests if it has no tag. The user's names come last.
func List(ctx context.Context, env *cluster.Env) ([]Info, error) {
	imgs, err := env.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	generated := []Info{}
	var named []Info
	for _, img := range imgs {
		refs := img.Refs
		if len(refs) == 0 {
			refs = img.Digests
		}
		for _, ref := range refs {
			switch info, err := infoOf(ref, img); {
			case err != nil:
				env.Reporter.Note("%v", err)
			case isGenerated(ref):
				generated = append(generated, info)
			default:
				named = append(named, info)
			}
		}
	}
	return append(generated, named...), nil
}
