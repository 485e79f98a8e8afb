package cri

import (
	"strings"
	"testing"
)

func TestCheckKubelet(t *testing.T) {
	const refusal = "does not work with Kubernetes v1.38.0: exec, attach and port-forward need cri-dockerd 0.4.8"
	tests := []struct {
		name                string
		runtime             Runtime
		releases            Versions
		kubernetes, wantErr string
	}{
		{"containerd 1.7 on v1.38", containerd, Versions{Containerd: "v1.7.36"}, "v1.38.0", ""},
		{"containerd 1.7 after its announced end", containerd, Versions{Containerd: "v1.7.36"}, "v1.39.0", ""},
		{"an old cri-dockerd on v1.37", dockerd, Versions{CRIDockerd: "v0.4.3"}, "v1.37.3", ""},
		{"the last cri-dockerd without the fix", dockerd, Versions{CRIDockerd: "v0.4.7"}, "v1.38.0", refusal},
		{"cri-dockerd 0.3", dockerd, Versions{CRIDockerd: "v0.3.26"}, "v1.38.0", refusal},
		{"the first cri-dockerd with the fix", dockerd, Versions{CRIDockerd: "v0.4.8"}, "v1.38.0", ""},
		{"a cri-dockerd that is not a release", dockerd, nil, "v1.38.0", ""},
		{"an old cri-dockerd that is only installed", containerd, Versions{CRIDockerd: "v0.4.3"}, "v1.38.0", ""},
		{"dockershim", dockershim, nil, "v1.25.0", "removed after v1.23"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			expectError(t, tt.runtime.CheckKubelet(tt.kubernetes, tt.releases), tt.wantErr)
		})
	}
}

func TestSkewNote(t *testing.T) {
	installed := Versions{CRIO: "v1.36.1", Containerd: "v1.7.36"}
	tests := []struct{ name, runtime, kubernetes, want string }{
		{"a matching CRI-O", CRIO, "v1.36.8", ""},
		{"CRI-O of another minor version", CRIO, "v1.37.3", "only matching minor versions"},
		{"containerd 1.7 on v1.38", Containerd, "v1.38.0", ""},
		{"an announced removal", Containerd, "v1.39.0-alpha.1", "has announced that Kubernetes v1.39 will not support containerd 1.7"},
		{"containerd 1.7 behind Docker Engine", CRIDockerd, "v1.39.0", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := SkewNote(tt.runtime, installed, tt.kubernetes)
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
