package kubeadm

import (
	"strings"
	"testing"
)

// Kubelets before v1.30 reject --config-dir, even when they join a newer cluster as workers.
func TestOlderKubeletGetsNoDropIns(t *testing.T) {
	for version, dropIns := range map[string]bool{"v1.29.0": false, "v1.30.0": true} {
		in := input("v1.31.14", 1, 1)
		in.HostCPUs = 4
		worker := &in.Cluster.Nodes[1]
		worker.KubernetesVersion, worker.CPUs = version, 1
		nodes, err := Render(in)
		if err != nil {
			t.Fatal(err)
		}
		flags, conf := file(t, nodes[worker.Name], kubeletDir+"kubeadm-flags.env"), file(t, nodes[worker.Name], kubeletDir+"config.yaml")
		if strings.Contains(flags, "--config-dir") != dropIns || strings.Contains(conf, "systemReserved") == dropIns {
			t.Errorf("kubelet %s:\n%s%s", version, flags, conf)
		}
	}
}

func TestPrereleases(t *testing.T) {
	for version, api := range map[string]string{"v1.30.0-rc.1": v1beta3, "v1.31.0-rc.1": v1beta4, "v1.38.0-alpha.0.123+0123456789abcd": v1beta4} {
		nodes, err := Render(input(version, 1, 0))
		if err != nil {
			t.Fatal(err)
		}
		conf := file(t, nodes["demo-control-plane-1"], ConfigFile)
		if !strings.Contains(conf, "kubernetesVersion: "+version+"\n") || !strings.Contains(conf, "kubeadm.k8s.io/"+api) {
			t.Errorf("%s:\n%s", version, conf)
		}
	}
}
