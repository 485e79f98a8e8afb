package bundlefmt

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// content returns the uncompressed content of all layers.
func content(t *testing.T, img v1.Image) string {
	t.Helper()
	layers, err := img.Layers()
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, l := range layers {
		r, err := l.Uncompressed()
		if err == nil {
			_, err = io.Copy(&text, r)
		}
		if err != nil {
			t.Fatal(err)
		}
		r.Close()
	}
	return text.String()
}

func TestRegistryRoundTrip(t *testing.T) {
	server := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0))))
	defer server.Close()
	r, err := NewRegistry(strings.TrimPrefix(server.URL, "http://") + "/team/kluster")
	if err != nil {
		t.Fatal(err)
	}
	r.Fetch = func(ctx context.Context, blob v1.Hash) (io.ReadCloser, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL()+"/v2/team/kluster/blobs/"+blob.String(), nil)
		if err != nil {
			return nil, err
		}
		resp, err := server.Client().Do(req)
		if err != nil {
			return nil, err
		}
		return resp.Body, nil
	}
	data, images := bundle(t)
	b, err := Open(bytes.NewReader(data), int64(len(data)))
	if err == nil {
		err = b.Verify(t.Context(), nil)
	}
	if err == nil {
		err = r.Push(t.Context(), b, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	for ref, want := range images {
		got, ok, err := r.Image(t.Context(), ref)
		if !ok || err != nil {
			t.Fatalf("%s: %v, %v", ref, ok, err)
		}
		if a, b := content(t, want), content(t, got); a != b {
			t.Errorf("%s has layers of other content", ref)
		}
	}
	out, ok, err := r.Output(t.Context(), outputName)
	if !ok || err != nil {
		t.Fatal(ok, err)
	}
	dir := t.TempDir()
	if err := out.Unpack(t.Context(), dir, nil); err != nil {
		t.Fatal(err)
	}
	if text, err := os.ReadFile(filepath.Join(dir, "sub", ".text")); string(text) != "text" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if _, ok, err := r.Image(t.Context(), "kluster/node:c"); ok || err != nil {
		t.Errorf("an image that nobody pushed: %v, %v", ok, err)
	}
	server.Close()
	if _, _, err := r.Image(t.Context(), "kluster/node:a"); err == nil || !strings.Contains(err.Error(), "team/kluster") {
		t.Errorf("a registry that does not answer: %v", err)
	}
}
