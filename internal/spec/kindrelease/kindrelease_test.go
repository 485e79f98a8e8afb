package kindrelease

import (
	"regexp"
	"strings"
	"testing"
)

func TestEachDigestHasOneVersion(t *testing.T) {
	form := regexp.MustCompile(`^v1\.\d+(\.\d+)?@sha256:[0-9a-f]{64}$`)
	for release, own := range images() {
		if strings.Count(Default(release), ".") != 2 {
			t.Errorf("%s has the default %q, want a full version", release, Default(release))
		}
		for _, image := range own {
			version, digest, _ := strings.Cut(image, "@")
			if got := VersionOf(digest); !form.MatchString(image) || got != version {
				t.Errorf("the image %q of %s has the version %q, want %q", image, release, got, version)
			}
		}
	}
}
