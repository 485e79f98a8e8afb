package create

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// configOf parses the body of a configuration file with kluster's real tables of versions.
func configOf(t *testing.T, body string) (*clusterconfig.Cluster, error) {
	t.Helper()
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	options := clusterconfig.Options{
		KubernetesVersions: catalog.Versions(), Runtimes: cri.Known(), OCIRuntimes: cri.OCINames(),
		RuntimeVersions: catalog.KnownRuntimes(), ReadFile: os.ReadFile,
	}
	return clusterconfig.Parse("f", []byte("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"+body), clusterconfig.Flags{}, options)
}

func TestWhatAKubernetesVersionRefuses(t *testing.T) {
	const (
		v138      = "kubernetesVersion: v1.38.0\n"
		lockedOff = "featureGates: {ExtendWebSocketsToKubelet: false}\n"
		locked    = "ExtendWebSocketsToKubelet is locked to true"
		ownBuild  = "kluster/node:own-build"
		release   = "kluster/node:release"
	)
	apiServer := func(args string) string {
		return "patches: {kubeadm: [{kind: ClusterConfiguration, apiServer: {extraArgs: {" + args + "}}}]}"
	}
	tests := []struct {
		name, config          string
		isDownloaded          bool
		wantRefusal, wantNote string
	}{
		{name: "containerd 1.7", config: v138 + "runtime: containerd@1.7"},
		{
			name: "containerd 1.7 after its announced end", config: "kubernetesVersion: v1.39.0\nruntime: containerd@1.7",
			wantNote: "upstream has announced",
		},
		{name: "the default cri-dockerd", config: v138 + "runtime: cri-dockerd", isDownloaded: true},
		{name: "its minor version", config: v138 + "runtime: cri-dockerd@0.4", isDownloaded: true},
		{name: "kluster's build of 0.4.3", config: v138 + "runtime: cri-dockerd@0.4.3"},
		{name: "upstream's 0.4.3", config: v138 + "runtime: cri-dockerd@0.4.3", isDownloaded: true, wantRefusal: "0.4.8 or later"},
		{name: "cri-dockerd 0.3", config: v138 + "runtime: cri-dockerd@0.3", wantRefusal: "0.4.8 or later"},
		{
			name:   "cri-dockerd 0.3 with an older kubelet",
			config: v138 + "nodes: [{}, {role: worker, runtime: cri-dockerd@0.3, kubernetesVersion: v1.37.3}]",
		},

		{name: "an unlocked gate", config: lockedOff},
		{name: "a locked gate", config: v138 + lockedOff, wantRefusal: locked},
		{name: "a removed gate", config: "featureGates: {EphemeralContainers: true}", wantRefusal: "EphemeralContainers was removed"},
		{name: "an unknown gate", config: "featureGates: {Unknown: true}", wantNote: "has no feature gate Unknown"},
		{name: "in a flag", config: v138 + apiServer("feature-gates: 'kube:ExtendWebSocketsToKubelet=false'"), wantRefusal: locked},
		{
			name:     "with an emulated version",
			config:   v138 + apiServer("feature-gates: ExtendWebSocketsToKubelet=false, emulated-version: '1.37'"),
			wantNote: locked,
		},
		{
			name:        "in one worker's patch",
			config:      v138 + "nodes: [{}, {role: worker, patches: {kubeadm: [{kind: KubeletConfiguration, " + lockedOff + "  }]}}]",
			wantRefusal: locked,
		},
		{name: "in a CI build", config: "kubernetesVersion: v1.38.1-3+0123456789abcd\n" + lockedOff, wantNote: locked},
		{name: "in an image of the release", config: "image: " + release + "\n" + lockedOff, wantRefusal: locked},
		{name: "in an image with a local build", config: "image: " + ownBuild + "\n" + lockedOff, wantNote: locked},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			engine := clustertest.Engine(t)
			image := clustertest.Manifest("v1.38.0")
			image.Components = []nodespec.ComponentRecord{{Name: "runc"}}
			clustertest.Hold(t, engine, release, clustertest.Booted, image)
			image.Components = append(image.Components, nodespec.ComponentRecord{Name: "kubelet", Source: nodeimage.SourceFile})
			clustertest.Hold(t, engine, ownBuild, clustertest.Booted, image)

			var notes strings.Builder
			env := clustertest.Env(t, engine)
			env.Reporter = status.New(status.Options{Out: &notes})
			if tt.isDownloaded {
				env.LookupEnv = func(string) (string, bool) { return "", false }
			}
			cfg, err := configOf(t, tt.config)
			if err != nil {
				t.Fatal(err)
			}

			err = Check(t.Context(), env, Options{Config: cfg, NoKubeconfig: true})

			if tt.wantRefusal == "" && err != nil {
				t.Fatalf("got %v, want no error", err)
			}
			if tt.wantRefusal != "" && (failure.Code(err) != failure.CodeUsage || !strings.Contains(fmt.Sprint(err), tt.wantRefusal)) {
				t.Errorf("got status %d and %v, want status 2 and %q", failure.Code(err), err, tt.wantRefusal)
			}
			got := notes.String()
			if strings.Contains(got, "warning") != (tt.wantNote != "") || !strings.Contains(got, tt.wantNote) {
				t.Errorf("got the notes %q, want %q", got, tt.wantNote)
			}
		})
	}
}
