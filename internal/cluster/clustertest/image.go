package clustertest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// LayeredImage returns a node image with a separate layer for each directory in dirs.
func LayeredImage(t *testing.T, m nodespec.Manifest, dirs map[string][]providertest.File) v1.Image {
	t.Helper()
	own, layers := map[string]string{}, []v1.Layer{}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		layer, err := providertest.Layer(dirs[dir]...)
		if err != nil {
			t.Fatal(err)
		}
		id, err := layer.DiffID()
		if err != nil {
			t.Fatal(err)
		}
		own[dir], layers = id.String(), append(layers, layer)
	}
	img, err := mutate.AppendLayers(empty.Image, layers...)
	if err != nil {
		t.Fatal(err)
	}
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	config = config.DeepCopy()
	config.Config.Labels = map[string]string{
		nodespec.LabelManifest: text(t, m), nodespec.LabelLayers: text(t, own), nodespec.LabelProtocol: fmt.Sprint(nodespec.Protocol),
	}
	if img, err = mutate.ConfigFile(img, config); err != nil {
		t.Fatal(err)
	}
	return img
}

func text(t *testing.T, v any) string {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
