package kubeadm

import (
	"strings"
	"testing"
)

// configWith returns the first node's kubeadm configuration in a hardened cluster with a feature gate.
func configWith(t *testing.T, patch string) string {
	t.Helper()
	in := input("v1.36.3", 1, 0)
	hardened(&in)
	in.Cluster.FeatureGates = map[string]bool{"ContextualLogging": false}
	in.Cluster.Patches.Kubeadm = []string{patch}
	nodes, err := Render(in)
	if err != nil {
		t.Fatal(err)
	}
	return file(t, nodes["demo-control-plane-1"], ConfigFile)
}

func TestAnEmptyValueKeepsWhatWasAsked(t *testing.T) {
	asked := []string{"encryption-provider-config", "audit-log-path", "ContextualLogging", "seccompDefault", "tlsCipherSuites", "node-ip", "podSubnet"}
	unpatched := configWith(t, "")
	for _, patch := range []string{
		"{kind: ClusterConfiguration, apiServer: {extraArgs: null}}",
		"{kind: ClusterConfiguration, apiServer: {extraArgs: []}}",
		"{kind: ClusterConfiguration, apiServer: null, scheduler: null, networking: null}",
		"{kind: KubeletConfiguration, seccompDefault: null, tlsCipherSuites: [], featureGates: null}",
		"{kind: KubeProxyConfiguration, featureGates: {ContextualLogging: null}}",
		"{kind: InitConfiguration, nodeRegistration: {kubeletExtraArgs: null}}",
		"{kind: InitConfiguration, nodeRegistration: null}",
	} {
		patched := configWith(t, patch)
		for _, setting := range asked {
			if got, want := strings.Count(patched, setting), strings.Count(unpatched, setting); got != want || want == 0 {
				t.Errorf("%s: %s is set %d times, want %d", patch, setting, got, want)
			}
		}
	}
}

func TestAnEmptyValueRemovesADefaultOrANamedFlag(t *testing.T) {
	unpatched := configWith(t, "")
	for setting, patch := range map[string]string{
		"nodefs.available":           "{kind: KubeletConfiguration, evictionHard: null}",
		"encryption-provider-config": "{kind: ClusterConfiguration, apiServer: {extraArgs: {encryption-provider-config: null}}}",
	} {
		if !strings.Contains(unpatched, setting) || strings.Contains(configWith(t, patch), setting) {
			t.Errorf("%s does not remove %s", patch, setting)
		}
	}
}
