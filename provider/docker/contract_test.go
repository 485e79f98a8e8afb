//go:build integration

package docker

import (
	"archive/tar"
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
)

const testPrefix = "t-docker-"

// newProvider connects to the selected engine.
func newProvider(t *testing.T) *Provider {
	t.Helper()
	p, err := NewFor(t.Context(), os.Getenv(provider.Variable))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func TestContract(t *testing.T) {
	p := newProvider(t)
	providertest.Contract(t, p, providertest.Options{Prefix: testPrefix, Image: providertest.BuildImage(t), CopyFromHidesOwners: p.traits.command == Podman})
}

// TestLoadSendsOnlyMissingLayers loads an image and then a second image with one extra layer. With
// the containerd image store, both images must be sent in full.
func TestLoadSendsOnlyMissingLayers(t *testing.T) {
	p := newProvider(t)
	base := providertest.BuildImage(t)
	// Add a unique layer, so that Docker cannot already have all layers of the first image.
	own, err := providertest.Layer(providertest.File{
		Header: tar.Header{Name: "data/own", Mode: 0o644, Typeflag: tar.TypeReg},
		Data:   []byte(time.Now().String() + strings.Repeat("x", 1<<20)),
	})
	if err != nil {
		t.Fatal(err)
	}
	base, err = mutate.AppendLayers(base, own)
	if err != nil {
		t.Fatal(err)
	}
	layer, err := providertest.Layer(providertest.File{
		Header: tar.Header{Name: "data/more", Mode: 0o644, Typeflag: tar.TypeReg}, Data: []byte(t.Name()),
	})
	if err != nil {
		t.Fatal(err)
	}
	more, err := mutate.AppendLayers(base, layer)
	if err != nil {
		t.Fatal(err)
	}
	first, second := testPrefix+"load:1", testPrefix+"load:2"
	t.Cleanup(func() {
		for _, ref := range []string{second, first} {
			if err := p.RemoveImage(context.WithoutCancel(t.Context()), ref); err != nil {
				t.Error(err)
			}
		}
	})
	whole, part := load(t, p, first, base), load(t, p, second, more)
	info, err := p.api.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if saved := part*10 <= whole; saved == (containerdStore(info) || p.traits.loadsAllLayers) {
		t.Errorf("sent %d bytes for one small layer, after %d for all", part, whole)
	}
	if _, err := p.Image(t.Context(), second); err != nil {
		t.Error(err)
	}
}

func load(t *testing.T, p *Provider, ref string, img v1.Image) (sent int64) {
	t.Helper()
	if err := p.LoadImage(t.Context(), ref, img, func(_, total int64) { sent = total }); err != nil {
		t.Fatal(err)
	}
	return sent
}

// TestLoadLeavesNoTag checks that a load canceled halfway through does not tag the image.
func TestLoadLeavesNoTag(t *testing.T) {
	p := newProvider(t)
	ref := testPrefix + "cut:1"
	remove := func() {
		if err := p.RemoveImage(context.WithoutCancel(t.Context()), ref); err != nil {
			t.Error(err)
		}
	}
	remove() // a failed earlier run may have left the image behind
	t.Cleanup(remove)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := p.LoadImage(ctx, ref, providertest.BuildImage(t), func(done, total int64) {
		if done > total/2 {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want that it was cancelled", err)
	}
	if _, err := p.Image(t.Context(), ref); !errors.Is(err, provider.ErrNotFound) {
		t.Errorf("got %v, want that there is no image", err)
	}
}

// TestLoadRefusesBadReference checks that an invalid reference is rejected before any data is sent.
// Docker itself would reject it only after the upload.
func TestLoadRefusesBadReference(t *testing.T) {
	p := newProvider(t)
	err := p.LoadImage(t.Context(), testPrefix+"UPPER:1", providertest.BuildImage(t), func(int64, int64) {
		t.Error("bytes were sent")
	})
	if err == nil || !strings.Contains(err.Error(), "UPPER") {
		t.Errorf("got %v", err)
	}
}
