package testimages

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// servedIn calls serveInNode on a fake node with the given runtime. It returns a function that
// reads the node's files, and the commands that ran in the node.
func servedIn(t *testing.T, runtime string, handle func(command string) int) (read func(string) (string, error), commands []string, err error) {
	t.Helper()
	p := clustertest.Connected(t, strings.TrimPrefix(registry.ImagesDir, "/")+"/none")
	env := clustertest.Env(t, p)
	nodes := clustertest.Open(t, env).Machines
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		commands = append(commands, strings.Join(cmd.Args, " "))
		return handle(commands[len(commands)-1])
	}
	i := slices.IndexFunc(nodes, func(n cluster.Node) bool { return n.Name == "c-control-plane-1" })
	node := nodes[i]
	label, err := cluster.Facts{Runtime: runtime}.Label()
	if err != nil {
		t.Fatal(err)
	}
	node.Labels[nodespec.LabelSpec] = label
	registries := []string{"gcr.io", "registry.k8s.io"}
	if err = blockRegistries(t.Context(), node, registries); err == nil {
		err = serveInNode(t.Context(), node, clustertest.Archive("sha256:1"), registries)
	}
	return func(name string) (string, error) {
		text, err := p.ReadFile(node.ID, name)
		return string(text), err
	}, commands, err
}

func TestInNodeRegistry(t *testing.T) {
	for _, runtime := range []string{"containerd", "cri-o", "cri-dockerd"} {
		asked := 0
		read, commands, err := servedIn(t, runtime, func(command string) int {
			if asked++; strings.HasPrefix(command, "curl") && asked < 7 {
				return 7 // curl's exit status when the registry is not listening yet
			}
			return 0
		})
		if err != nil {
			t.Fatal(err)
		}
		if text, err := read(registry.ImagesDir + "/index.json"); err != nil || text != "sha256:1" {
			t.Errorf("%s: it serves %q, %v", runtime, text, err)
		}
		if text, err := read(nodespec.MirrorsDir + "/10-cluster.json"); err != nil || !strings.Contains(text, "127.0.0.1:80") {
			t.Errorf("%s: its mirrors are %q, %v", runtime, text, err)
		}
		want := []string{
			`sh -c echo '127.0.0.1 gcr.io registry.k8s.io' >> /etc/hosts`,
			"/usr/local/bin/kluster-node mirrors",
			"systemd-run --quiet --unit kluster-registry.service /usr/local/bin/kluster-node registry /srv 127.0.0.1:80",
			"curl --silent --show-error --fail --max-time 2 --noproxy * http://127.0.0.1:80/v2/",
			"systemctl is-active --quiet kluster-registry.service",
		}
		if len(commands) < len(want) || !slices.Equal(commands[:len(want)], want) || commands[len(commands)-1] != want[3] {
			t.Errorf("%s: it was told %q", runtime, commands)
		}
	}
}

func TestInNodeRegistryFailure(t *testing.T) {
	for says, fail := range map[string][]string{
		"adding registry hosts to /etc/hosts":                      {"sh"},
		"starting registry":                                        {"systemd-run"},
		"kluster exec c-control-plane-1 -- journalctl --unit klus": {"curl", "systemctl"},
	} {
		_, _, err := servedIn(t, "containerd", func(command string) int {
			if slices.Contains(fail, strings.Fields(command)[0]) {
				return 1
			}
			return 0
		})
		if err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%v: %v", fail, err)
		}
	}
}

func TestPrepareCRIOfNoCluster(t *testing.T) {
	if _, err := PrepareCRI(t.Context(), clustertest.Env(t, clustertest.Engine(t)), "none"); err == nil || !strings.Contains(err.Error(), `"none"`) {
		t.Errorf("err = %v", err)
	}
}
