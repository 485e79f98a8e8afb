package create

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// Node images that are made of downloads have no agnhost, and their kube-proxy has no nc.
func TestTheDNSProbeRunsInBusybox(t *testing.T) {
	var m nodespec.Manifest
	for _, name := range []string{"kube-proxy", "pause", "busybox", "local-path-provisioner"} {
		m.Images = append(m.Images, nodespec.ImageRecord{Ref: "example.com/" + name + ":1"})
	}
	images, err := findPreloaded(m)
	if err != nil {
		t.Fatal(err)
	}
	if got := (dnsProbe{image: images.busybox}).probe().Spec.Containers[0].Image; got != "example.com/busybox:1" {
		t.Errorf("the probe runs in %s", got)
	}
}
