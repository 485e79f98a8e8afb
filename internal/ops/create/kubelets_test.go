package create

import (
	"archive/tar"
	"context"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// TestOlderKubelets checks that a worker gets the older kubelet before the kubelet starts, and gets
// no other component of the older version.
func TestOlderKubelets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const older = "v1.35.4"
		l := clustertest.NewLab(t)
		l.Fake.HostInfo.Arch = runtime.GOARCH
		donor := nodespec.Manifest{Kubernetes: older, Runtimes: []string{"containerd"}, Arch: runtime.GOARCH, Components: []nodespec.ComponentRecord{
			{Name: "kubelet", Version: older}, {Name: "kubeadm", Version: older},
		}}
		binary := providertest.File{Header: tar.Header{Name: "kubelet", Typeflag: tar.TypeReg}}
		img := clustertest.LayeredImage(t, donor, map[string][]providertest.File{nodeimage.ProgramFolder(kubeletLayer): {binary}})
		if err := l.Fake.LoadImage(t.Context(), nodespec.ImageRepository+":donor", img, nil); err != nil {
			t.Fatal(err)
		}
		clustertest.Hold(t, l.Fake, clustertest.Image, clustertest.Booted, nodespec.Manifest{
			Kubernetes: "v1.36.3", Runtimes: []string{"containerd"},
			Components: []nodespec.ComponentRecord{{Name: "kubelet", Version: "v1.36.3"}, {Name: "kubeadm", Version: "v1.36.3"}},
			Images:     []nodespec.ImageRecord{{Ref: "a/pause:1"}, {Ref: "a/agnhost:1"}, {Ref: "a/busybox:1"}, {Ref: "a/local-path-provisioner:1"}},
		})
		var mu sync.Mutex
		var did []string // actions performed on kubelets
		handle := l.Fake.Handle
		l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			line := strings.Join(cmd.Args, " ")
			configured := func() bool { _, err := l.Fake.ReadFile(n.ID, "/var/lib/kubelet/config.yaml"); return err == nil }
			note := func(action string, happened bool) {
				mu.Lock()
				defer mu.Unlock()
				if happened {
					did = append(did, n.Name+": "+action)
				}
			}
			answer := func(r agentapi.Request) agentapi.Reply {
				note("replaced", clustertest.ArgsOf(r, agentapi.StepInstall) != nil && !configured())
				return agentapi.Reply{}
			}
			if clustertest.AnswerAgent(cmd, answer) {
				return 0
			}
			note("started", line == "systemctl start kubelet" && configured())
			if cmd.Stdin != nil {
				if _, err := io.Copy(io.Discard, cmd.Stdin); err != nil {
					return 1
				}
			}
			return handle(ctx, n, cmd)
		}
		env, opt := l.Env(t, l), labCreate(t, l, "c")
		i := slices.IndexFunc(opt.Config.Nodes, func(n clusterconfig.Node) bool { return n.Role == nodespec.RoleWorker })
		opt.Config.Nodes[i].KubernetesVersion = older
		if _, err := Run(t.Context(), env, opt); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff([]string{"c-worker-1: replaced", "c-worker-1: started"}, did); diff != "" {
			t.Error(diff)
		}
		nodes, err := cluster.LiveNodes(t.Context(), env, "c")
		if err != nil {
			t.Fatal(err)
		}
		versions := map[string]string{}
		for _, n := range nodes {
			versions[n.Name] = n.KubernetesVersion
		}
		if versions["c-worker-1"] != older {
			t.Errorf("versions %v", versions)
		}
		worker, err := cluster.Machine(t.Context(), env, "c", "c-worker-1")
		if err != nil {
			t.Fatal(err)
		}
		installed, err := worker.InstalledManifest(t.Context())
		if err != nil || installed.Kubernetes != "v1.36.3" || installed.Components[1].Version != "v1.36.3" {
			t.Errorf("%+v, %v", installed, err)
		}
	})
}
