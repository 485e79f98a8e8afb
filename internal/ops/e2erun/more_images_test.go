package e2erun

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/runner"
)

func TestMoreImages(t *testing.T) {
	const (
		nonroot    = "registry.k8s.io/e2e-test-images/nonroot:1.5"
		busybox    = "registry.k8s.io/e2e-test-images/busybox:1.37.0-2"
		oldBusybox = "registry.k8s.io/e2e-test-images/busybox:1.37.0-1"
	)
	tests := []struct {
		name, spec string
		binary     TestBinary
		listed     []string
		want       []string
	}{
		{name: "conformance specs", spec: "a [Conformance]", listed: []string{busybox, nonroot}},
		{name: "other specs", spec: "a", listed: []string{busybox, nonroot}, want: []string{nonroot}},
		{name: "images from a mirror", spec: "a", listed: []string{"mirror.test/nonroot:1.5"}},
		{name: "another version", spec: "a [Conformance]", binary: TestBinary{File: "/e2e.test"}, listed: []string{oldBusybox}, want: []string{oldBusybox}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := &run{version: "v1.37.3", images: tt.listed, opt: Options{TestBinary: tt.binary}}
			r.binaries = []binary{{plan: runner.Plan{Specs: []runner.Spec{{Name: tt.spec}}}}}

			set, err := r.moreImages()
			if err != nil {
				t.Fatal(err)
			}
			if got := refsOf(set.Images); !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
