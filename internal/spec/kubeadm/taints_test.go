package kubeadm

import (
	"testing"
)

func renderPatched(t *testing.T, cgroupVersion int, patch string) Node {
	t.Helper()
	in := input("v1.36.3", 1, 0)
	in.CgroupVersion = cgroupVersion
	in.Cluster.Patches.Kubeadm = []string{patch}
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	return nodes["demo-control-plane-1"]
}

const registrationPatch = "kind: InitConfiguration\nnodeRegistration:\n  "

func TestTaintsAgainstDNS(t *testing.T) {
	for _, tc := range []struct{ name, patch, want string }{
		{"a taint", registrationPatch + "taints: [{key: a, value: b, effect: NoExecute}]", "a"},
		{"a preference", registrationPatch + "taints: [{key: a, effect: PreferNoSchedule}]", ""},
		{"a tolerated taint", registrationPatch + "taints: [{key: CriticalAddonsOnly, effect: NoSchedule}]", ""},
		{"a flag", registrationPatch + "kubeletExtraArgs: [{name: register-with-taints, value: 'a:NoSchedule'}]", "a"},
		{"a kubelet setting", "{kind: KubeletConfiguration, registerWithTaints: [{key: a, effect: NoSchedule}]}", "a"},
		{
			"an external cloud provider", registrationPatch + "kubeletExtraArgs: [{name: cloud-provider, value: external}]",
			"node.cloudprovider.kubernetes.io/uninitialized",
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := renderPatched(t, 2, tc.patch).RepelsDNS; got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}
