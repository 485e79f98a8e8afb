package create

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// The test bed's images all have bash, so only this test notices a probe in one that upstream
// ships without it, such as kube-proxy.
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
