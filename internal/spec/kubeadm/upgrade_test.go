package kubeadm

import (
	"strings"
	"testing"
)

func TestUpgradeCommand(t *testing.T) {
	patched := []byte("kind: InitConfiguration\npatches: {directory: /patches}\n---\nkind: ClusterConfiguration\n")
	for want, got := range map[string]func() ([]string, error){
		"kubeadm upgrade apply v1.37.3 --yes --ignore-preflight-errors=SystemVerification --patches=/patches": func() ([]string, error) {
			return UpgradeCommand("v1.37.3", true, false, patched)
		},
		"kubeadm upgrade apply v1.36.8 --yes --force --ignore-preflight-errors=all": func() ([]string, error) {
			return UpgradeCommand("v1.36.8", true, true, nil)
		},
		"kubeadm upgrade apply v1.38.0-rc.1 --yes --allow-experimental-upgrades --ignore-preflight-errors=SystemVerification": func() ([]string, error) {
			return UpgradeCommand("v1.38.0-rc.1", true, false, nil)
		},
		"kubeadm upgrade node --ignore-preflight-errors=SystemVerification": func() ([]string, error) {
			return UpgradeCommand("v1.37.3", false, false, nil)
		},
	} {
		if command, err := got(); err != nil || strings.Join(command, " ") != want {
			t.Errorf("%q, %v, want %s", command, err, want)
		}
	}
}
