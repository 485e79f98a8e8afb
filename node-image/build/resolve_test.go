package build

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestCatalogIsSound(t *testing.T) {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"v1.37.3", "v1.38.0", "v1.36.8", "v1.36.3", "v1.35.12", "v1.35.4", "v1.34.4", "v1.33.13", "v1.32.13", "v1.31.14", "v1.30.14", "v1.29.15", "v1.28.15", "v1.27.16", "v1.26.15", "v1.25.0", "v1.23.17"}, c.Versions()); diff != "" {
		t.Error(diff)
	}
	m := newMachine(t)
	for _, v := range c.Versions() {
		spec := m.spec()
		spec.Kubernetes = v
		for _, img := range m.resolve(spec).Images {
			if strings.ContainsAny(img.Ref, "{}") || strings.Contains(img.Ref, "vv") || strings.HasSuffix(img.Ref, ":") {
				t.Errorf("%s: image %s", v, img.Ref)
			}
		}
	}
}

func TestDigestFollowsInputs(t *testing.T) {
	m := newMachine(t)
	base := m.resolve(m.spec())
	if again := m.resolve(m.spec()); again.Digest() != base.Digest() {
		t.Error("the same spec has two digests")
	}
	if want := "kluster/node:v1.36.3-" + base.Digest()[7:19]; base.Ref() != want {
		t.Errorf("ref is %s, want %s", base.Ref(), want)
	}
	own := m.write("own", "mine")
	seen := map[string]string{base.Digest(): "base"}
	for name, change := range map[string]func(*nodeimage.Spec){
		"version":   func(s *nodeimage.Spec) { s.Kubernetes = "1.35.4" },
		"component": func(s *nodeimage.Spec) { s.Overrides = map[string]string{"kubelet": own} },
		"release":   func(s *nodeimage.Spec) { s.Source = nodeimage.SourceRelease },
		"arch":      func(s *nodeimage.Spec) { s.Arch = "arm64" },
	} {
		spec := m.spec()
		change(&spec)
		got := m.resolve(spec).Digest()
		if other, ok := seen[got]; ok {
			t.Errorf("%s has the digest of %s", name, other)
		}
		seen[got] = name
	}
}

func TestResolveRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*machine, *nodeimage.Spec)
		want   any
		says   string
	}{
		"unknown version":   {func(_ *machine, s *nodeimage.Spec) { s.Kubernetes = "v1.2.3" }, new(*nodeimage.UnknownVersionError), "v1.37.3, v1.38.0"},
		"unknown component": {func(_ *machine, s *nodeimage.Spec) { s.Overrides = map[string]string{"kublet": "x"} }, new(*nodeimage.SpecError), "kubelet"},
		"unknown source":    {func(_ *machine, s *nodeimage.Spec) { s.Source = "pigeon" }, new(*nodeimage.SpecError), "pigeon"},
		"unknown runtime":   {func(_ *machine, s *nodeimage.Spec) { s.Runtimes = []string{"rkt"} }, new(*nodeimage.SpecError), "containerd"},
		"removed runtime":   {func(_ *machine, s *nodeimage.Spec) { s.Runtimes = []string{"dockershim"} }, new(*nodeimage.SpecError), "it was removed after v1.23"},
		"not a checkout":    {func(m *machine, s *nodeimage.Spec) { s.Checkout = m.dir }, new(*nodeimage.SpecError), "not a Kubernetes checkout"},
		"no git": {func(m *machine, s *nodeimage.Spec) {
			m.write("tree/go.mod", "module k8s.io/kubernetes\n")
			s.Checkout = m.path("tree")
		}, new(*nodeimage.SpecError), "not a git repository"},
		"another module": {func(m *machine, s *nodeimage.Spec) {
			m.write("tree/go.mod", "module example.com/x\n")
			s.Checkout = m.path("tree")
		}, new(*nodeimage.SpecError), `declares module "example.com/x"`},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			spec := m.spec()
			c.change(m, &spec)
			_, err := nodeimage.Resolve(context.Background(), spec, m.env)
			if err == nil || !errors.As(err, c.want) || !strings.Contains(err.Error(), c.says) {
				t.Errorf("got %T: %v", err, err)
			}
		})
	}
}
