package testbed

import (
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// This test uses an independent client, so that it catches mistakes that the test registry and
// internal/base/download have in common.
func TestRegistryServesAStandardClient(t *testing.T) {
	bed := Start(t)
	image, err := random.Image(1000, 2)
	if err != nil {
		t.Fatal(err)
	}
	sum, err := bed.AddImage("debian:12", image)
	if err != nil {
		t.Fatal(err)
	}
	for _, suffix := range []string{":12", "@" + sum.String()} {
		ref, err := name.ParseReference(strings.TrimPrefix(bed.URL, "http://") + "/docker.io/library/debian" + suffix)
		if err != nil {
			t.Fatal(err)
		}
		index, err := remote.Index(ref, remote.WithContext(t.Context()))
		if err != nil {
			t.Fatal(err)
		}
		if err := validate.Index(index); err != nil {
			t.Errorf("%s: %v", ref, err)
		}
	}
}

func TestParseFault(t *testing.T) {
	for text, count := range map[string]int{"stall:2:blobs/sha256:a": 2, "429:always:blobs/sha256:a": Always} {
		f, err := ParseFault(text)
		if err != nil || f.Count != count || !strings.HasPrefix(text, string(f.Kind)+":") || f.Path.String() != "blobs/sha256:a" {
			t.Errorf("ParseFault(%q) = %+v, %v", text, f, err)
		}
	}
	for _, text := range []string{"", "stall", "slow:1:x", "stall:0:x", "stall:often:x", "stall:1:("} {
		if _, err := ParseFault(text); err == nil {
			t.Errorf("ParseFault(%q) succeeded", text)
		}
	}
}
