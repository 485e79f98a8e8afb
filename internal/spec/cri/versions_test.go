package cri

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestParse(t *testing.T) {
	tests := []struct {
		name, text string
		want       Versions
		// wantText is the canonical spelling, and wantErr a part of the error.
		wantText, wantErr string
	}{
		{name: "a name", text: "cri-o", wantText: "cri-o"},
		{name: "a minor version", text: "containerd@1.7", want: Versions{Containerd: "v1.7"}, wantText: "containerd@1.7"},
		{name: "a leading v", text: "containerd@v2.1.5", want: Versions{Containerd: "v2.1.5"}, wantText: "containerd@2.1.5"},
		{name: "the oldest major version", text: "containerd@1", want: Versions{Containerd: "v1"}, wantText: "containerd@1"},
		{name: "a pre-release", text: "containerd@2.5.0-rc.1", want: Versions{Containerd: "v2.5.0-rc.1"}, wantText: "containerd@2.5.0-rc.1"},
		{name: "only Docker Engine", text: "cri-dockerd+docker@27", want: Versions{Docker: "v27"}, wantText: "cri-dockerd+docker@27"},
		{
			name: "all products", text: "cri-dockerd@0.3+containerd@1.7+docker@27.3",
			want:     Versions{CRIDockerd: "v0.3", Docker: "v27.3", Containerd: "v1.7"},
			wantText: "cri-dockerd@0.3+docker@27.3+containerd@1.7",
		},
		{name: "an unknown name", text: "rkt@1.30", wantErr: `unknown container runtime "rkt"`},
		{name: "no name", text: "@1.7", wantErr: "unknown container runtime"},
		{name: "no version", text: "containerd@", wantErr: "must look like containerd@1.7"},
		{name: "a word", text: "containerd@latest", wantErr: "must look like"},
		{name: "a path", text: "containerd@1.7.0/../x", wantErr: "must look like"},
		{name: "an old version", text: "containerd@1.6.36", wantErr: "supports 1.7 and later"},
		{name: "an old patch release", text: "cri-dockerd@0.3.16", wantErr: "supports 0.3.17 and later"},
		{name: "another runtime's product", text: "cri-o+docker@27", wantErr: "only these versions can be chosen: cri-o"},
		{name: "two versions", text: "containerd@1.7+containerd@2.1", wantErr: "two versions"},
		{name: "a runtime without versions", text: "dockershim@1", wantErr: "has only one version"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Parse(tt.text, "")
			if tt.wantErr != "" || err != nil {
				expectError(t, err, tt.wantErr)
				return
			}
			if diff := cmp.Diff(tt.want, got.Versions); diff != "" {
				t.Errorf("versions (-want +got):\n%s", diff)
			}
			if text := Text(got.Name, got.Versions); text != tt.wantText {
				t.Errorf("got the text %q, want %q", text, tt.wantText)
			}
		})
	}
}

// expectError checks that err contains want, or is nil if want is empty.
func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestParseAll(t *testing.T) {
	tests := []struct {
		name            string
		runtimes, extra []string
		want, wantErr   string
	}{
		{name: "the default", want: "[containerd] map[]"},
		{
			name: "versions of both kinds", runtimes: []string{"cri-o", "containerd@1.7"}, extra: []string{"", "nginx", "runc@1.2"},
			want: "[containerd cri-o] map[containerd:v1.7 runc:v1.2]",
		},
		{name: "the same twice", runtimes: []string{"containerd@1.7", "containerd@v1.7"}, want: "[containerd] map[containerd:v1.7]"},
		{name: "a version and the default", runtimes: []string{"containerd@1.7", "containerd"}, wantErr: "cannot hold both"},
		{name: "two runtimes that disagree", runtimes: []string{"containerd@1.7", "cri-dockerd+containerd@2.1"}, wantErr: "cannot hold both"},
		{name: "two versions of runc", extra: []string{"runc@1.1", "runc@1.2"}, wantErr: "cannot hold both"},
		{name: "a version of gVisor", extra: []string{"runsc@1.8"}, wantErr: "has only one version"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			names, versions, err := ParseAll(tt.runtimes, tt.extra)
			expectError(t, err, tt.wantErr)
			if got := fmt.Sprint(names, versions); err == nil && got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestResolveVersions(t *testing.T) {
	known := KnownVersions{Runc: {"v1.5.2", "v1.10.1", "v1.2.9", "v1.2.6", "v1.1.15"}}
	tests := []struct{ name, version, want, wantErr string }{
		{name: "the newest patch release", version: "v1.2", want: "v1.2.9"},
		{name: "a minor version that is the prefix of another", version: "v1.1", want: "v1.1.15"},
		{name: "a major version", version: "v1", want: "v1.5.2"},
		{name: "an unlisted release", version: "v1.3.99", want: "v1.3.99"},
		{name: "an unknown minor version", version: "v1.3", wantErr: "one of: 1.5, 1.10, 1.2, 1.1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := known.Resolve(Versions{Runc: tt.version})
			expectError(t, err, tt.wantErr)
			if got[Runc] != tt.want {
				t.Errorf("got %q, want %q", got[Runc], tt.want)
			}
		})
	}
}
