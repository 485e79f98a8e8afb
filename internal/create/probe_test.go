package create

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// The probe needs bash, which upstream images such as kube-proxy lack. All images in the test
// environment have bash, so no other test would notice a wrong image.
func TestTheDNSProbeRunsInAgnhost(t *testing.T) {
	var m nodespec.Manifest
	for _, name := range []string{"kube-proxy", "pause", "busybox", "agnhost", "local-path-provisioner"} {
		m.Images = append(m.Images, nodespec.ImageRecord{Ref: "example.com/" + name + ":1"})
	}
	c := &creation{}
	if err := c.findPreloaded(m); err != nil {
		t.Fatal(err)
	}
	if got := c.probe().Spec.Containers[0].Image; got != "example.com/agnhost:1" {
		t.Errorf("the probe runs in %s", got)
	}
}
