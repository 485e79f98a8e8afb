package build

import (
	"regexp"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func TestNoticesCoverTheCatalog(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	var m nodespec.Manifest
	for _, c := range catalog.Components {
		if c.Extract == "" {
			m.Components = append(m.Components, nodespec.ComponentRecord{Name: c.Name})
		}
	}
	for _, img := range catalog.Images {
		m.Images = append(m.Images, nodespec.ImageRecord{Ref: img.Ref})
	}
	if _, err := notices(m); err != nil {
		t.Error(err)
	}
}

func TestNotices(t *testing.T) {
	text, err := notices(nodespec.Manifest{
		Components: []nodespec.ComponentRecord{
			{Name: "kubelet", Version: "v1.37.3"},
			{Name: "kata-configuration", Version: "v3.32.0"},
			{Name: "virtiofsd", Version: "v3.32.0"},
			{Name: "nginx", Version: "1.22.1-9", Source: "debian"},
			{Name: "bash", Version: "5.2.15-2", Source: "debian"},
		},
		Images: []nodespec.ImageRecord{
			{Ref: "registry.k8s.io/e2e-test-images/agnhost:2.66.1"},
			{Ref: "registry.k8s.io/e2e-test-images/busybox:1.37.0-2"},
		},
		Packages: []nodespec.PackageRecord{{Name: "systemd", Version: "252.39-1"}, {Name: "bash", Version: "5.2.15-2"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	unpadded := regexp.MustCompile(`  +`).ReplaceAllString(text, "|")
	for _, want := range []string{
		"kubelet|v1.37.3|Apache-2.0|https://github.com/kubernetes/kubernetes",
		"kata-configuration|v3.32.0|Apache-2.0|https://github.com/kata-containers/kata-containers",
		"virtiofsd|v3.32.0|Apache-2.0 AND BSD-3-Clause|https://gitlab.com/virtio-fs/virtiofsd",
		"registry.k8s.io/e2e-test-images/agnhost|2.66.1|Apache-2.0|https://github.com/kubernetes/kubernetes",
		"registry.k8s.io/e2e-test-images/busybox|1.37.0-2|GPL-2.0-only|https://www.busybox.net",
		"PACKAGE|VERSION\nbash|5.2.15-2\nnginx|1.22.1-9\nsystemd|252.39-1",
	} {
		if !strings.Contains(unpadded, "\n"+want+"\n") {
			t.Errorf("missing %q in:\n%s", want, text)
		}
	}
}

func TestNoticesRejectUnknownSoftware(t *testing.T) {
	for name, m := range map[string]nodespec.Manifest{
		"component stranger":             {Components: []nodespec.ComponentRecord{{Name: "stranger"}}},
		"image registry.k8s.io/stranger": {Images: []nodespec.ImageRecord{{Ref: "registry.k8s.io/stranger:v1"}}},
	} {
		if _, err := notices(m); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("got error %v, want one that names %s", err, name)
		}
	}
}
