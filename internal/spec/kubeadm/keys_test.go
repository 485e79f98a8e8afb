package kubeadm

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestUnknownKeys(t *testing.T) {
	tests := []struct {
		name, version, merge, operations string
		want                             []string
	}{
		{
			name: "the kubelet", merge: "{kind: KubeletConfiguration, imageGcHighThresholdPercent: 95, maxPods: 1}",
			want: []string{"KubeletConfiguration.imageGcHighThresholdPercent"},
		},
		{
			name: "kube-proxy", merge: "{kind: KubeProxyConfiguration, conntrack: {nothingLikeIt: 1}}",
			want: []string{"KubeProxyConfiguration.conntrack.nothingLikeIt"},
		},
		{
			name: "in a list", merge: "{kind: ClusterConfiguration, apiServer: {extraVolumes: [{name: a, readonly: true}]}}",
			want: []string{"ClusterConfiguration.apiServer.extraVolumes.readonly"},
		},
		{name: "maps and flags", merge: "{kind: ClusterConfiguration, featureGates: {A: true}, apiServer: {extraArgs: {a: b}}}"},
		{name: "a removal", merge: "{kind: ClusterConfiguration, gone: null}"},
		{name: "a new key", merge: "{kind: KubeletConfiguration, imageMaximumGCAge: 1h}"},
		{
			name: "a new key in an old version", version: "v1.25.0", merge: "{kind: KubeletConfiguration, imageMaximumGCAge: 1h}",
			want: []string{"KubeletConfiguration.imageMaximumGCAge"},
		},
		{
			name: "a version after the table", version: "v1.99.0", merge: "{kind: KubeletConfiguration, nothingLikeIt: 1, maxPod: 1}",
			want: []string{"KubeletConfiguration.maxPod"},
		},
		{
			name: "RFC 6902", operations: "[{op: add, path: /apiServer/certSANs/-, value: a}, {op: add, path: /apiserver/a, value: b}]",
			want: []string{"ClusterConfiguration.apiserver"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			patches := clusterconfig.Patches{
				Kubeadm:         []string{tt.merge},
				KubeadmJSON6902: []clusterconfig.JSON6902{{Kind: "ClusterConfiguration", Patch: tt.operations}},
			}
			version := tt.version
			if version == "" {
				version = "v1.37.3"
			}

			var got []string
			for _, key := range UnknownKeys(patches, version) {
				got = append(got, key.Path)
			}

			if !slices.Equal(got, tt.want) {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestOwnFilesHaveNoUnknownKey(t *testing.T) {
	kindFiles, _ := filepath.Glob("../clusterconfig/testdata/kind/*.yaml")
	examples, _ := filepath.Glob("../../../configs/examples/*.yaml")
	if len(kindFiles) == 0 || len(examples) == 0 {
		t.Fatal("found no files")
	}

	for _, file := range slices.Concat(kindFiles, examples) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			c, err := clusterconfig.Parse(file, text, clusterconfig.Flags{}, clusterconfig.Options{
				KubernetesVersions: []string{"v1.37.3", "v1.36.8"}, Runtimes: []string{"containerd", "cri-o", "cri-dockerd"},
				OCIRuntimes: []string{"runc", "crun"},
			})
			if err != nil {
				t.Fatal(err)
			}

			for _, version := range []string{"v1.25.0", "v1.30.14", "v1.37.3"} {
				unknown := UnknownKeys(c.Patches, version)
				for _, n := range c.Nodes {
					unknown = append(unknown, UnknownKeys(n.Patches, version)...)
				}
				if len(unknown) > 0 {
					t.Errorf("got %q, want no unknown key", unknown)
				}
			}
		})
	}
}

func TestKeyTableHasEveryRelease(t *testing.T) {
	for minor := range releases {
		if s := schemaOf(semver.Canonical(minor)); s.isNewer || len(s.keys[string(kubeletKind)]) == 0 {
			t.Errorf("keys.tsv lacks %s; run: go generate", minor)
		}
	}
}
