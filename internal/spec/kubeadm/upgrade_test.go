package kubeadm

import (
	"strings"
	"testing"
)

func TestUpgradeCommand(t *testing.T) {
	patched := []byte("kind: InitConfiguration\npatches: {directory: /patches}\n---\nkind: ClusterConfiguration\n")
	const apply, ignore = "kubeadm upgrade apply ", " --ignore-preflight-errors=SystemVerification"
	for _, test := range []struct {
		upgrade Upgrade
		config  []byte
		want    string
	}{
		{Upgrade{To: "v1.37.3", IsFirst: true}, patched, apply + "v1.37.3 --yes" + ignore + " --patches=/patches"},
		{Upgrade{To: "v1.36.8", IsFirst: true, IsDowngrade: true}, nil, apply + "v1.36.8 --yes --force --ignore-preflight-errors=all"},
		{Upgrade{To: "v1.38.0-rc.1", IsFirst: true}, nil, apply + "v1.38.0-rc.1 --yes --allow-experimental-upgrades" + ignore},
		{Upgrade{To: "v1.37.3"}, nil, "kubeadm upgrade node" + ignore},
		{Upgrade{To: "v1.37.3", IsFirst: true, LacksPodNetwork: true}, nil, apply + "v1.37.3 --yes" + ignore + ",CreateJob,ControlPlaneNodesReady"},
		{Upgrade{To: "v1.32.0", LacksDNS: true, LacksProxy: true}, nil, "kubeadm upgrade node" + ignore + " --skip-phases=addon/coredns,addon/kube-proxy"},
		{Upgrade{To: "v1.31.9", LacksDNS: true}, nil, "kubeadm upgrade node" + ignore},
	} {
		if command, err := test.upgrade.Command(test.config); err != nil || strings.Join(command, " ") != test.want {
			t.Errorf("got %q, %v; want %s", command, err, test.want)
		}
	}
}
