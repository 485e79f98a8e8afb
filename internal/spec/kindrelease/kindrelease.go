// Package kindrelease knows which Kubernetes versions kind's releases and node images stand for.
package kindrelease

import (
	_ "embed"
	"strings"
	"sync"

	"sigs.k8s.io/yaml"
)

//go:embed releases.yaml
var table []byte

// images maps each release to its images, as "VERSION@DIGEST".
var images = sync.OnceValue(func() map[string][]string {
	var releases map[string][]string
	if err := yaml.UnmarshalStrict(table, &releases); err != nil {
		panic(err) // the table is embedded
	}
	return releases
})

// Default returns the Kubernetes version that a release such as "v0.31.0" runs by default, or "".
func Default(release string) string {
	own := images()[release]
	if len(own) == 0 {
		return ""
	}
	version, _, _ := strings.Cut(own[0], "@")
	return version
}

// VersionOf returns the Kubernetes version of the image with a digest, or "". It may be only a minor version.
func VersionOf(digest string) string {
	for _, own := range images() {
		for _, image := range own {
			if version, found := strings.CutSuffix(image, "@"+digest); found {
				return version
			}
		}
	}
	return ""
}
