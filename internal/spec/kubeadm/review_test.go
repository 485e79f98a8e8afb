package kubeadm

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func parsedFile(t *testing.T, text string) *clusterconfig.Cluster {
	t.Helper()
	c, err := clusterconfig.Parse("f", []byte(text), clusterconfig.Flags{}, clusterconfig.Options{
		KubernetesVersions: []string{"v1.37.3", "v1.36.8"}, Runtimes: []string{"containerd", "cri-o", "cri-dockerd"},
		OCIRuntimes: []string{"runc", "crun"},
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

const (
	klusterHead = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"
	kindHead    = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n"
)

func withPatch(patch string) string { return klusterHead + "patches: {kubeadm: [" + patch + "]}\n" }

func TestReviewFindsFlaws(t *testing.T) {
	const (
		initPatch = "{kind: InitConfiguration, nodeRegistration: {taints: []}}"
		joinPatch = "{kind: JoinConfiguration, nodeRegistration: {taints: []}}"
	)
	for name, test := range map[string]struct {
		file, version, says string
		severity            Severity
	}{
		"a key of the kubelet": {file: withPatch("{kind: KubeletConfiguration, maxPod: 1}"), says: `did you mean "maxPods"`, severity: Ignored},
		"a key of kube-proxy":  {file: withPatch("{kind: KubeProxyConfiguration, conntrack: {other: 1}}"), says: `"conntrack.other"`, severity: Ignored},
		"a key in a list": {
			file: withPatch("{kind: ClusterConfiguration, apiServer: {extraVolumes: [{name: a, readonly: true}]}}"),
			says: "extraVolumes.readonly", severity: Ignored,
		},
		"a key in a flag": {
			file: withPatch("{kind: ClusterConfiguration, apiServer: {extraArgs: [{name: v, Value: '4'}]}}"),
			says: `the key "Value"`, severity: Ignored,
		},
		"a key in a taint": {
			file: withPatch("{kind: InitConfiguration, nodeRegistration: {taints: [{key: a, efect: NoSchedule}]}}"),
			says: "taints.efect", severity: Ignored,
		},
		"a key in a variable": {
			file: withPatch("{kind: ClusterConfiguration, apiServer: {extraEnvs: [{name: A, vaule: b}]}}"),
			says: "extraEnvs.vaule", severity: Ignored,
		},
		"a key for later nodes": {file: withPatch("{kind: JoinConfiguration, nodeRegistraton: {name: a}}"), says: "nodeRegistraton", severity: Ignored},
		"a JSON patch": {
			file: kindHead + "kubeadmConfigPatchesJSON6902: [{kind: ClusterConfiguration, patch: '[{op: add, path: /apiserver, value: {a: b}}]'}]",
			says: `"apiserver"`, severity: Ignored,
		},
		"a quoted number":      {file: withPatch("{kind: KubeletConfiguration, maxPods: '150'}"), says: "maxPods must be an integer, not a string", severity: Fatal},
		"a fraction":           {file: withPatch("{kind: KubeletConfiguration, maxPods: 1.5}"), says: "not a number", severity: Fatal},
		"a number in a map":    {file: withPatch("{kind: KubeletConfiguration, systemReserved: {cpu: 1}}"), says: "must be a string", severity: Fatal},
		"a duration as number": {file: withPatch("{kind: KubeletConfiguration, syncFrequency: 10}"), says: "must be a string", severity: Fatal},
		"a string as list":     {file: withPatch("{kind: KubeletConfiguration, clusterDNS: 10.0.0.10}"), says: "must be a list", severity: Fatal},
		"a key of another version": {
			file: withPatch("{kind: KubeletConfiguration, imageMaximumGCAge: 1h}"), version: "v1.25.0", says: "imageMaximumGCAge", severity: Doubtful,
		},
		"a version after the table": {
			file: withPatch("{kind: KubeletConfiguration, nothingLikeIt: 1, maxPod: 1}"), version: "v1.99.0", says: "maxPod", severity: Doubtful,
		},
		"a CI build": {file: withPatch("{kind: KubeletConfiguration, maxPods: '1'}"), version: "v1.38.0-alpha.0.1+0123", says: "maxPods", severity: Doubtful},
		"Init on a worker that has the first node's patch": {
			file: klusterHead + "nodes: [{patches: {kubeadm: [" + initPatch + "]}}, {role: worker, patches: {kubeadm: [" + initPatch + "]}}]",
			says: "InitConfiguration on node kluster-worker-1 has no effect", severity: Ignored,
		},
		"Join on the first node": {
			file: klusterHead + "nodes: [{patches: {kubeadm: [" + joinPatch + "]}}]",
			says: "that node uses InitConfiguration", severity: Ignored,
		},
		"a JSON patch on the wrong node": {
			file: kindHead + "nodes: [{}, {role: worker, kubeadmConfigPatchesJSON6902: " +
				"[{kind: ClusterConfiguration, patch: '[{op: add, path: /imageRepository, value: a}]'}]}]",
			says: "only those of the cluster and of", severity: Ignored,
		},
	} {
		t.Run(name, func(t *testing.T) {
			version := test.version
			if version == "" {
				version = "v1.37.3"
			}
			got := Review(parsedFile(t, test.file), version)
			if len(got) != 1 || !strings.Contains(got[0].Text, test.says) || got[0].Severity != test.severity {
				t.Errorf("got %+v, want one flaw of severity %d with %q", got, test.severity, test.says)
			}
		})
	}
}

func TestReviewAcceptsHarmlessPatches(t *testing.T) {
	for name, file := range map[string]string{
		"maps and flags":       withPatch("{kind: ClusterConfiguration, featureGates: {A: true}, apiServer: {extraArgs: {a: b, v: 4}}}"),
		"a removal":            withPatch("{kind: ClusterConfiguration, gone: null}"),
		"a repeated default":   withPatch("{kind: KubeletConfiguration, failSwapOn: false}"),
		"an integer as number": withPatch("{kind: KubeletConfiguration, memoryThrottlingFactor: 1}"),
		"types that decode themselves": withPatch("{kind: KubeletConfiguration, logging: {flushFrequency: 5}, " +
			"reservedMemory: [{numaNode: 0, limits: {memory: 1}}]}"),
		"nodes that may join later": withPatch("{kind: JoinConfiguration, nodeRegistration: {taints: []}}"),
		"a group of control planes": klusterHead + "nodes: [{count: 3, patches: {kubeProxy: {oomScoreAdj: 1}, " +
			"kubeadm: [{kind: InitConfiguration, dryRun: false}, {kind: JoinConfiguration, dryRun: false}]}}]",
	} {
		t.Run(name, func(t *testing.T) {
			if got := Review(parsedFile(t, file), "v1.37.3"); len(got) > 0 {
				t.Errorf("got %+v, want no flaw", got)
			}
		})
	}
}

func TestOwnFilesHaveNoFlaw(t *testing.T) {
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
			for _, version := range []string{"v1.25.0", "v1.30.14", "v1.37.3", "v1.38.0"} {
				if got := Review(parsedFile(t, string(text)), version); len(got) > 0 {
					t.Errorf("%s: got %+v, want no flaw", version, got)
				}
			}
		})
	}
}

func TestKeyTableHasEveryRelease(t *testing.T) {
	for minor := range releases {
		if s := schemaOf(semver.Canonical(minor)); s.isNewer || len(s.types[string(kubeletKind)]) == 0 {
			t.Errorf("keys.tsv lacks %s; run: go run ./hack/kubetables", minor)
		}
	}
}
