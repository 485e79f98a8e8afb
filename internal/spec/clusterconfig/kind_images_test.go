package clusterconfig

import (
	"errors"
	"strings"
	"testing"
)

func TestImagesNamedLikeKinds(t *testing.T) {
	const image = "registry.example/kindest/node:v1.35.4"
	const file = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\nnodes: [{image: '" + image + "'}, {role: worker, image: '" + image + "'}]"
	const substituted = "using kluster's node image instead of " + image + ", which is built for kind"
	for name, test := range map[string]struct {
		isOwn                      bool
		unknown                    error
		flags                      Flags
		wantImage, version, saying string
	}{
		"kind's":                {version: "v1.35.4", saying: substituted},
		"kind's, with a flag":   {flags: Flags{KubernetesVersion: "v1.36.3"}, version: "v1.36.3", saying: substituted},
		"unreachable":           {unknown: errors.New("no route"), version: "v1.35.4", saying: "assumed to be kind's (no route)"},
		"the user's":            {isOwn: true, wantImage: image},
		"the user's, with flag": {isOwn: true, flags: Flags{KubernetesVersion: "v1.35.4"}, wantImage: image, version: "v1.35.4"},
	} {
		t.Run(name, func(t *testing.T) {
			asked := 0
			o := testOptions()
			o.IsNodeImage = func(string) (bool, error) {
				asked++
				return test.isOwn, test.unknown
			}
			c, err := Parse("f", []byte(file), test.flags, o)
			if err != nil {
				t.Fatal(err)
			}
			if got := c.Nodes[1].Image; got != test.wantImage || c.KubernetesVersion != test.version {
				t.Errorf("got image %q and version %q, want %q and %q", got, c.KubernetesVersion, test.wantImage, test.version)
			}
			if notes := strings.Join(c.Notes, "\n"); !strings.Contains(notes, test.saying) || len(c.Notes) != min(1, len(test.saying)) {
				t.Errorf("got notes %q, want only %q", c.Notes, test.saying)
			}
			if asked != 1 {
				t.Errorf("the image was looked up %d times, want 1", asked)
			}
		})
	}
}
