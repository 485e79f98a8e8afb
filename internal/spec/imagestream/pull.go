package imagestream

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// Pull is a request for a node to fetch its missing layers from a registry.
type Pull struct {
	Images []*Image
	// Layers are the digests or diff IDs of the layers to fetch.
	Layers []v1.Hash
	// Blobs is a URL prefix. Appending a digest to it gives the URL of a layer. Authorization is
	// the value of the Authorization header for those requests, or "".
	Blobs, Authorization string
}

// Write fetches the layers and writes them to w as a Stream. The receiver verifies the digests.
func (p Pull) Write(ctx context.Context, client *http.Client, w io.Writer) error {
	wanted := map[v1.Hash]bool{}
	for _, img := range p.Images {
		for _, l := range img.Layers {
			wanted[l.Digest] = slices.Contains(p.Layers, l.Digest) || slices.Contains(p.Layers, l.DiffID)
		}
	}
	s := NewStream(w, p.Images)
	for _, l := range layersOf(p.Images, wanted) {
		if err := p.layer(ctx, client, s, l); err != nil {
			return fmt.Errorf("pulling layer %s: %w", l.Digest, err)
		}
	}
	return s.Close(p.Images)
}

func (p Pull) layer(ctx context.Context, client *http.Client, s *Stream, l Layer) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, p.Blobs+l.Digest.String(), nil)
	if err != nil {
		return err
	}
	if p.Authorization != "" {
		request.Header.Set("Authorization", p.Authorization)
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s returned %s", request.URL.Host, response.Status)
	}
	w, err := s.Layer(l)
	if err == nil {
		_, err = io.CopyN(w, response.Body, l.Size)
	}
	return err
}
