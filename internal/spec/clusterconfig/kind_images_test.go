package clusterconfig

import (
	"errors"
	"strings"
	"testing"
)

func TestKindsReleasesAndDigests(t *testing.T) {
	const digest = "kindest/node@sha256:452d707d4862f52530247495d180205e029056831160e22870e37e3f6c1ac31f"
	own := testOptions().KubernetesVersions[0]
	tests := []struct{ name, release, image, want, saying string }{
		{name: "no release", want: own},
		{name: "a release", release: "0.31.0", want: "v1.35.0", saying: "kind v0.31.0 runs Kubernetes v1.35.0"},
		{name: "a release with v", release: "v0.30.0", want: "v1.34.0", saying: "kind v0.30.0"},
		{name: "an unknown release", release: "0.99.0", want: own, saying: "the default of kind v0.99.0 is not known"},
		{name: "an old release", release: "0.14.0", want: own, saying: "runs v1.24.0, which kluster does not support"},
		{name: "an image wins", release: "0.31.0", image: "kindest/node:v1.36.3", want: "v1.36.3"},
		{name: "a digest", image: digest, want: "v1.35.0"},
		{name: "an unknown digest", image: digest + "0", saying: "add the version as its tag"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			o := testOptions()
			o.KindRelease = tt.release

			c, err := FromFlags(Flags{Image: tt.image}, o)
			if err != nil {
				c = &Cluster{Notes: []string{err.Error()}}
			}

			if said := strings.Join(c.Notes, "\n"); c.KubernetesVersion != tt.want || !strings.Contains(said, tt.saying) {
				t.Errorf("got the version %q and %q, want %q and %q", c.KubernetesVersion, said, tt.want, tt.saying)
			}
		})
	}
}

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
