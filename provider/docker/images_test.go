package docker

import (
	"fmt"
	"net/http"
	"testing"
)

// With containerd's image store, each build has another ID, because its attestation has a timestamp.
func TestContentIgnoresTheImageID(t *testing.T) {
	for name, c := range map[string]struct {
		layer, command string
		wantSame       bool
	}{
		"a rebuild":       {layer: "a", command: "run", wantSame: true},
		"another layer":   {layer: "b", command: "run"},
		"another command": {layer: "a", command: "other"},
	} {
		t.Run(name, func(t *testing.T) {
			got := contentOf(t, "1", "a", "run") == contentOf(t, "2", c.layer, c.command)
			if got != c.wantSame {
				t.Errorf("the content is the same: got %t, want %t", got, c.wantSame)
			}
		})
	}
}

func contentOf(t *testing.T, id, layer, command string) string {
	t.Helper()
	fakeEngine(t, "1.41", "linux", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"Id": %q, "RootFS": {"Layers": [%q]}, "Config": {"Cmd": [%q]}}`, id, layer, command)
	})
	p, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	found, err := p.Image(t.Context(), "app")
	if err != nil {
		t.Fatal(err)
	}
	return found.Content
}
