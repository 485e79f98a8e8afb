package clusterconfig

import (
	"strings"
	"testing"
)

func TestCheckSkew(t *testing.T) {
	for kubelet, ok := range map[string]bool{
		"v1.36.3": true, "v1.36.2": true, "v1.33.13": true, "v1.32.13": false, "v1.36.4": false, "v1.37.0": false, "what": false,
		"v1.36.0-alpha.1.23+0123456789abcd": true, "v1.36.3+kluster": true, "v1.36.3-rc.1": true, "1.36.1": true, "v2.36.0": false,
	} {
		if err := CheckSkew(kubelet, "v1.36.3"); (err == nil) != ok {
			t.Errorf("%s: %v", kubelet, err)
		}
	}
}

// TestKubeletVersions checks that workers may run older kubelets. In a kind file, a worker's image
// selects its kubelet version.
func TestKubeletVersions(t *testing.T) {
	fromKindImage := func(images ...string) string {
		file := "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\nnodes:\n"
		for i, image := range images {
			file += "- {role: " + []string{"worker", "control-plane"}[min(i, 1)] + ", image: \"kindest/node:" + image + "\"}\n"
		}
		return file
	}
	for name, tt := range map[string]struct{ file, want string }{
		"older":         {kluster("nodes: [{role: control-plane}, {role: worker, kubernetesVersion: v1.33}, {role: worker}]"), "v1.36.3: , v1.33.13, "},
		"the same":      {kluster("nodes: [{kubernetesVersion: v1.36.3}, {role: worker, kubernetesVersion: 1.36.3}]"), "v1.36.3: , "},
		"kind's":        {fromKindImage("v1.34.4", "v1.36.3"), "v1.36.3: , v1.34.4"},
		"newer":         {kluster("kubernetesVersion: v1.35\nnodes: [{role: control-plane}, {role: worker, kubernetesVersion: v1.36}]"), "f:4:47: nodes[1].kubernetesVersion: kubelet v1.36.3 is newer than the cluster version v1.35.4"},
		"unknown":       {kluster("nodes: [{}, {role: worker, kubernetesVersion: v1.20.1}]"), "nodes[1].kubernetesVersion: Kubernetes v1.20.1 is not supported"},
		"control plane": {kluster("nodes: [{kubernetesVersion: v1.35.4}]"), "control plane nodes must run the cluster version v1.36.3, not v1.35.4 (set older versions on workers only)"},
		"an image":      {kluster("image: mine\nnodes: [{}, {role: worker, kubernetesVersion: v1.35.4}]"), "(set the top-level kubernetesVersion too)"},
		"kind's newer":  {fromKindImage("v1.36.3", "v1.34.4"), "kubelet v1.36.3 is newer than the cluster version v1.34.4"},
	} {
		t.Run(name, func(t *testing.T) {
			c, err := Parse("f", []byte(tt.file), Flags{}, testOptions())
			if err != nil {
				if !strings.Contains(err.Error(), tt.want) {
					t.Errorf("%v does not say %q", err, tt.want)
				}
				return
			}
			var versions []string
			for _, n := range c.Nodes {
				versions = append(versions, n.KubernetesVersion)
			}
			if got := c.KubernetesVersion + ": " + strings.Join(versions, ", "); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
