package clusterconfig

import (
	"strings"
	"testing"
)

func TestAnOlderPatchIsDroppedOnlyIfANewerOneRepeatsIt(t *testing.T) {
	const file = `kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
kubeadmConfigPatches:
- '{apiVersion: kubeadm.k8s.io/v1beta3, kind: ClusterConfiguration, apiServer: {extraArgs: {v: repeated}}}'
- '{apiVersion: kubeadm.k8s.io/v1beta3, kind: ClusterConfiguration, apiServer: {extraArgs: {audit-log-path: unrelated}}}'
- '{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, apiServer: {extraArgs: [{name: v, value: newest}]}}'
kubeadmConfigPatchesJSON6902:
- {group: kubeadm.k8s.io, version: v1beta3, kind: ClusterConfiguration, patch: '[{op: add, path: /apiServer/certSANs/-, value: repeated}]'}
- {group: kubeadm.k8s.io, version: v1beta3, kind: ClusterConfiguration, patch: '[{op: add, path: /imageRepository, value: unrelated}]'}
- {group: kubeadm.k8s.io, version: v1beta4, kind: ClusterConfiguration, patch: '[{op: add, path: /apiServer/certSANs/-, value: newest}]'}
`
	c, err := Parse("f", []byte(file), Flags{}, testOptions())
	if err != nil {
		t.Fatal(err)
	}

	kept := strings.Join(c.Patches.Kubeadm, "\n")
	for _, patch := range c.Patches.KubeadmJSON6902 {
		kept += patch.Patch
	}
	for value, want := range map[string]int{"repeated": 0, "unrelated": 2, "newest": 2} {
		if got := strings.Count(kept, value); got != want {
			t.Errorf("got %d patches with %q, want %d, in:\n%s", got, value, want, kept)
		}
	}
}
