package nodeimage

import (
	"regexp"
	"testing"
)

func TestOtherTestImagesHaveUpstreamsTags(t *testing.T) {
	catalog, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	tagged := regexp.MustCompile(`/e2e-test-images/[\w-]+:\d[\d.-]+$|/distroless-iptables:v[\d.]+$`)
	for _, k := range catalog.Kubernetes {
		for _, image := range catalog.OtherTestImages(k) {
			if !tagged.MatchString(image.Ref) {
				t.Errorf("%s has the image %s, want one that matches %s", k.Version, image.Ref, tagged)
			}
		}
	}
}
