package kubeadm

import (
	"strings"
	"testing"
)

func TestGateCheck(t *testing.T) {
	const webSockets = "ExtendWebSocketsToKubelet"
	tests := []struct {
		name        string
		gate        Gate
		want        string
		wantCertain bool
	}{
		{name: "unlocked", gate: Gate{Name: webSockets, Version: "v1.37.3"}},
		{name: "locked to the same value", gate: Gate{Name: webSockets, Value: true, Version: "v1.38.0"}},
		{name: "locked", gate: Gate{Name: webSockets, Version: "v1.38.0"}, want: "locked to true", wantCertain: true},
		{name: "an unlisted patch release", gate: Gate{Name: webSockets, Version: "v1.38.7"}, want: "locked to true", wantCertain: true},
		{name: "a patch release before the listed one", gate: Gate{Name: webSockets, Version: "v1.36.0"}},
		{name: "a CI build", gate: Gate{Name: webSockets, Version: "v1.38.1-3+0123456789abcd"}, want: "locked to true"},
		{name: "a pre-release", gate: Gate{Name: webSockets, Version: "v1.38.0-beta.0"}, want: "locked to true"},
		{name: "an emulated version", gate: Gate{Name: webSockets, Version: "v1.38.0", IsEmulated: true}, want: "locked to true"},
		{name: "a newer minor version", gate: Gate{Name: webSockets, Version: "v1.99.0"}, want: "locked to true"},
		{name: "removed", gate: Gate{Name: "EphemeralContainers", Version: "v1.30.14"}, want: "removed after Kubernetes v1.26", wantCertain: true},
		{name: "not added yet", gate: Gate{Name: webSockets, Version: "v1.30.14"}, want: "v1.30.14 has no feature gate"},
		{name: "misspelled", gate: Gate{Name: "KubeletInUserNamespaces", Version: "v1.37.3"}, want: `did you mean "KubeletInUserNamespace"`},
		{name: "new in a newer minor version", gate: Gate{Name: "Future", Version: "v1.99.0"}},
		{name: "all alpha gates", gate: Gate{Name: "AllAlpha", Value: true, Version: "v1.37.3"}},
		{name: "kubeadm's own", gate: Gate{Name: "RootlessControlPlane", Version: "v1.37.3", OfKubeadm: true}},
		{
			name: "removed from kubeadm", gate: Gate{Name: "EtcdLearnerMode", Version: "v1.37.3", OfKubeadm: true},
			want: "removed after Kubernetes v1.32", wantCertain: true,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := tt.gate.Check()
			if (got.Text == "") != (tt.want == "") || !strings.Contains(got.Text, tt.want) || got.IsCertain != tt.wantCertain {
				t.Errorf("got %+v, want %q, certain: %t", got, tt.want, tt.wantCertain)
			}
		})
	}
}
