package clusterconfig

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestVersions(t *testing.T) {
	const kind = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n"
	for _, test := range []struct {
		name, file string
		flags      Flags
		version    string
		image      string // expected Cluster.Image
		err        string
	}{
		{name: "default", file: kluster(""), version: "v1.36.3"},
		{name: "without v", file: kluster("kubernetesVersion: 1.35.4"), version: "v1.35.4"},
		{name: "minor", file: kluster("kubernetesVersion: v1.34"), version: "v1.34.4"},
		{name: "own image", file: kluster("image: me/node:1"), image: "me/node:1"},
		{name: "own image and version", file: kluster("image: me/node:1\nkubernetesVersion: v1.37.0"), version: "v1.37.0", image: "me/node:1"},
		{name: "image with its version", file: kluster("image: kluster/node:v1.30.1-0123456789ab"), version: "v1.30.1", image: "kluster/node:v1.30.1-0123456789ab"},
		{name: "every node an image", file: kluster("nodes:\n- image: me/node:1"), version: ""},
		{name: "kind's image", file: kind + "nodes: [{image: 'kindest/node:v1.34.4@sha256:ab'}]", version: "v1.34.4"},
		{name: "kind's image without v", file: kind + "nodes: [{image: 'kindest/node:1.34.4@sha256:ab'}]", version: "v1.34.4"},
		{name: "kind's image on a mirror", file: kind + "nodes: [{image: 'mirror:5000/x/kindest/node:v1.34.4'}]", version: "v1.34.4"},
		{name: "kind's image, flag", file: kind + "nodes: [{image: 'kindest/node:v1.20.0'}]", flags: Flags{KubernetesVersion: "v1.33"}, version: "v1.33.13"},
		{name: "kind's image as flag", file: kind, flags: Flags{Image: "kindest/node:v1.35.4"}, version: "v1.35.4"},
		{name: "kind's image unknown", file: kind + "nodes: [{image: 'kindest/node:v1.20.0'}]", err: "nodes[0].image: Kubernetes v1.20.0 is not supported"},
		{name: "kind's image of another patch", file: kind + "nodes: [{image: 'kindest/node:v1.35.1'}]", version: "v1.35.1"},
		{name: "kind's image without a row", file: kind + "nodes: [{image: 'kindest/node:v1.30.0'}]", version: "v1.30.0"},
		{name: "kind's image and the same explicitly", file: kluster("image: kindest/node:v1.35.1\nkubernetesVersion: v1.35.1"), version: "v1.35.1"},
		{name: "kind's image, unpublished", file: kind + "nodes: [{image: 'kindest/node:v1.35.1-mine'}]", err: "Kubernetes v1.35.1-mine is not a release that kluster can download"},
		{name: "kind's image, latest", file: kind + "nodes: [{image: 'kindest/node:latest'}]", err: "the kindest/node image has no version tag"},
		{
			name: "kind's older worker", file: kind + "nodes: [{image: 'kindest/node:v1.36.3'}, {role: worker, image: 'kindest/node:v1.34.0'}]",
			version: "v1.36.3",
		},
		{
			name: "kind's worker of a newer patch", file: kind + "nodes: [{image: 'kindest/node:v1.36.3'}, {role: worker, image: 'kindest/node:v1.36.4'}]",
			err: "v1.36.4",
		},
		{name: "kind's image and its minor", file: kluster("image: kindest/node:v1.35.1\nkubernetesVersion: v1.35"), err: "Kubernetes v1.35.1 conflicts with"},
		{
			name: "explicit worker", version: "v1.36.3",
			file: kluster("nodes: [{image: 'kindest/node:v1.36.3'}, {role: worker, image: 'kindest/node:v1.34.0'}, {role: worker, kubernetesVersion: 1.34.0}]"),
		},
		{name: "patch without a row", file: kluster("kubernetesVersion: v1.35.1"), version: "v1.35.1"},
		{name: "label", file: kluster("kubernetesVersion: stable\nnodes: [{}, {role: worker, kubernetesVersion: v1.38.0-rc.1}]"), version: "v1.38.2"},
		{name: "label that fails", file: kluster("kubernetesVersion: latest\nname: A"), err: "no network"},
		{
			name: "image of a CI build", file: kluster("image: kluster/node:v1.38.0-alpha.0.123_0123456789abcd-0123456789ab"),
			version: "v1.38.0-alpha.0.123+0123456789abcd", image: "kluster/node:v1.38.0-alpha.0.123_0123456789abcd-0123456789ab",
		},
		{name: "image of a release candidate", file: kluster("image: kluster/node:v1.38.0-rc.1-0123456789ab"), version: "v1.38.0-rc.1", image: "kluster/node:v1.38.0-rc.1-0123456789ab"},
		{name: "kind's image by digest", file: kind + "nodes: [{image: 'kindest/node@sha256:ab'}]", err: "the kindest/node image has no version tag"},
		{
			name: "two versions", file: kind + "nodes: [{image: 'kindest/node:v1.35.4'}, {image: 'kindest/node:v1.34.4'}]",
			err: "nodes[1].image: Kubernetes v1.34.4 conflicts with nodes[0].image, which requests v1.35.4",
		},
		{name: "two fields", file: kluster("image: kluster/node:v1.35.4\nkubernetesVersion: v1.36.3"), err: "image: Kubernetes v1.35.4 conflicts with"},
		{name: "no version", file: kluster("kubernetesVersion: one"), err: `"one" is not a Kubernetes version`},
		{name: "minor of nothing", file: kluster("kubernetesVersion: v1.1"), err: "Kubernetes v1.1 is not supported"},
	} {
		t.Run(test.name, func(t *testing.T) {
			o := testOptions()
			o.LookupVersion = func(label string) (string, error) {
				if label != "stable" {
					return "", errors.New("no network")
				}
				return "v1.38.2", nil
			}
			c, err := Parse("f", []byte(test.file), test.flags, o)
			if err == nil { // TestImagesNamedLikeKinds covers these notes
				c.Notes = slices.DeleteFunc(c.Notes, func(note string) bool { return strings.Contains(note, "built for kind") })
			}
			switch {
			case test.err != "":
				if err == nil || !strings.Contains(err.Error(), test.err) {
					t.Errorf("got %v, want %s", err, test.err)
				}
			case err != nil:
				t.Error(err)
			case c.KubernetesVersion != test.version || c.Image != test.image:
				t.Errorf("got %q and %q, want %q and %q", c.KubernetesVersion, c.Image, test.version, test.image)
			case c.Record().Cluster.KubernetesVersion != test.version:
				t.Errorf("recorded %q", c.Record().Cluster.KubernetesVersion)
			case len(c.Notes) > 0:
				t.Errorf("got the notes %q, want none", c.Notes)
			}
		})
	}
}
