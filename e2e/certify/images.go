package certify

import (
	"sync"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs"
)

// pinnedDigests returns the sha256 of each image that releases.yaml pins.
var pinnedDigests = sync.OnceValue(func() map[string]string {
	var pins struct {
		ImageDigests map[string]string `yaml:"imageDigests"`
	}
	if err := yaml.Unmarshal(configs.Components, &pins); err != nil {
		panic(err) // the file is embedded, and a test reads it
	}
	return pins.ImageDigests
})

// Published returns the upstream digest of an image, or "" if it is unknown.
func Published(ref string) string {
	if sum := pinnedDigests()[ref]; sum != "" {
		return "sha256:" + sum
	}
	return ""
}
