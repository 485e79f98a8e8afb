package build

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestBuildCRITests(t *testing.T) {
	m := newMachine(t)
	opts := Options{CacheDir: t.TempDir(), env: m.env}
	s, err := MakeCRITests(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(s.Dir, PartCRI))
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.TrimSpace(string(text)); got != "sigs.k8s.io/cri-tools/cmd/critest" {
		t.Errorf("it was made of %s", got)
	}
	p := s.Parts[0]
	if len(s.Parts) != 1 || p.Name != PartCRI || p.Version != "v1.37.0" || p.Source != "module sigs.k8s.io/cri-tools@v1.37.0" || p.Digest != nodeimage.DigestOf(text) {
		t.Errorf("%+v", s.Parts)
	}
	compiled := m.calls("go", "test")
	if _, err := MakeCRITests(t.Context(), opts); err != nil || m.calls("go", "test") != compiled {
		t.Errorf("it was made again: %v", err)
	}
}
