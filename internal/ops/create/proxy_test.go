package create

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestKubeadmGetsNoProxyLogin(t *testing.T) {
	p := clustertest.Engine(t)
	p.HostInfo.ProxyEnv = map[string]string{"HTTPS_PROXY": "http://me:secret@proxy.example:3128"}
	opt := wanted(t, "c", 1)
	opt.Retain = true
	_, _ = Run(t.Context(), clustertest.Env(t, p), opt) // fails at the kubeadm step

	text, err := p.ReadFile("c-control-plane-1", nodespec.BootstrapFile)
	if err != nil {
		t.Fatal(err)
	}
	var commands [][]string
	if err := json.Unmarshal(text, &commands); err != nil {
		t.Fatal(err)
	}
	commands = slices.DeleteFunc(commands, func(command []string) bool { return !slices.Contains(command, "kubeadm") })
	if len(commands) == 0 {
		t.Fatalf("got the commands %s, want some that run kubeadm", text)
	}
	want := []string{"env", "--unset=HTTPS_PROXY", "--unset=https_proxy", "kubeadm"}
	for _, command := range commands {
		if !slices.Equal(command[:len(want)], want) {
			t.Errorf("got %q, want it to start with %q", command, want)
		}
	}
}
