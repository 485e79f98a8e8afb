package release

import (
	"os/exec"
	"testing"

	"github.com/google/go-containerregistry/pkg/crane"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

func TestIndex(t *testing.T) {
	repository := newRepository(t)
	t.Setenv("IMAGES", repository)
	t.Setenv("VERSIONS", "v1.37.3")

	want := map[string]string{"amd64": pushImage(t, repository+":v1.37.3", "amd64")}
	if err := exec.CommandContext(t.Context(), "./index.sh").Run(); err == nil {
		t.Error("index.sh succeeded without an arm64 image")
	}
	if _, err := crane.Head(repository + ":v1.37.3"); err == nil {
		t.Error("index.sh published an index without an arm64 image")
	}

	want["arm64"] = pushImage(t, repository+":v1.37.3", "arm64")
	run(t, "./index.sh")
	for arch, digest := range want {
		got, err := crane.Digest(repository+":v1.37.3", crane.WithPlatform(&v1.Platform{OS: "linux", Architecture: arch}))
		if err != nil || got != digest {
			t.Errorf("%s: got image %s, error %v; want %s", arch, got, err, digest)
		}
	}
}

// pushImage pushes an image to REF-ARCH, as images.sh does, and returns its digest.
func pushImage(t *testing.T, ref, arch string) string {
	t.Helper()
	img, err := mutate.ConfigFile(mutate.MediaType(empty.Image, types.OCIManifestSchema1), &v1.ConfigFile{OS: "linux", Architecture: arch})
	if err != nil {
		t.Fatal(err)
	}
	if err := crane.Push(img, ref+"-"+arch); err != nil {
		t.Fatal(err)
	}
	digest, err := img.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return digest.String()
}
