package boot

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestDockerNetworkAvoidsUsedSubnets(t *testing.T) {
	subnets := func(texts ...string) []netip.Prefix { return xslices.Map(texts, netip.MustParsePrefix) }

	tests := []struct {
		name string
		// link is the interface that has a route into the first pool.
		link string
		node nodespec.Node
		want string
	}{
		{name: "the default subnets", node: nodespec.Node{PodSubnets: subnets("10.244.0.0/16")}, want: "172.16.240.0/20"},
		{name: "pods", node: nodespec.Node{PodSubnets: subnets("172.16.0.0/16")}, want: "10.231.240.0/20"},
		{name: "the host", node: nodespec.Node{HostAddr: netip.MustParseAddr("172.16.241.1")}, want: "10.231.240.0/20"},
		{name: "nodes", link: "eth0", want: "10.231.240.0/20"},
		{
			name: "nodes and Services", link: "eth0", node: nodespec.Node{ServiceSubnets: subnets("10.224.0.0/12")},
			want: "100.127.240.0/20",
		},
		{name: "Docker's own bridge", link: "docker0", want: "172.16.240.0/20"},
		{name: "all", node: nodespec.Node{PodSubnets: subnets("0.0.0.0/0")}, want: "invalid Prefix"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, kernel := newRoutedMachine(t)
			put(t, m.Root, dockerProxy, "")
			if tt.link != "" {
				kernel.subnets = map[string][]netip.Prefix{tt.link: subnets("172.16.240.0/24")}
			}
			m.Node = tt.node

			got, err := dockerNetwork(m)

			if err != nil || got.Pool.String() != tt.want {
				t.Errorf("got %s, %v, want %s", got.Pool, err, tt.want)
			}
			if got.Pool.IsValid() && got.MTU != 1450 {
				t.Errorf("got MTU %d, want 1450", got.MTU)
			}
		})
	}
}

func TestDockerOfAnEarlierReleaseHasNoBridge(t *testing.T) {
	m, _, _ := swappable(t, "cri-dockerd")

	if got, want := m.text(t, cri.DockerConfig.File), `"bridge": "none"`; !strings.Contains(got, want) {
		t.Errorf("got %s, want it to contain %s", got, want)
	}
}

func TestPatchesApplyToTheirRuntime(t *testing.T) {
	for _, name := range cri.Names() {
		t.Run(name, func(t *testing.T) {
			m, _, _ := swappable(t, "containerd")
			m.Node.RuntimePatches = []string{"mark = 'patches.containerd'"}
			m.Node.DockerPatches = []string{`{"mark": "patches.docker"}`}
			m.Node.CRIOPatches = []string{"mark = 'patches.crio'"}
			runtime := mustGet(t, name)

			if err := UseRuntime(t.Context(), m, runtime, ""); err != nil {
				t.Fatal(err)
			}

			if got, want := m.text(t, runtime.Patchable.File), runtime.Patchable.Field; !strings.Contains(got, want) {
				t.Errorf("got %s, want it to contain %s", got, want)
			}
		})
	}
}

func TestRejectedPatchIsNotWritten(t *testing.T) {
	m, kernel, _ := swappable(t, "containerd")
	m.Node.DockerPatches = []string{`{"debug": 7}`}
	kernel.broken = `"debug": 7`

	err := UseRuntime(t.Context(), m, mustGet(t, "cri-dockerd"), "")

	if want := "Docker Engine rejects patches.docker"; !errors.Is(err, errBroken) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if m.exists(cri.DockerConfig.File) {
		t.Error("got daemon.json, want none")
	}
}

func TestStoppedDockerLeavesNoNetwork(t *testing.T) {
	m, kernel, runtime := swappable(t, "cri-dockerd")
	for _, link := range []string{"br-0123456789ab", "br-int", "docker0", "eth0"} {
		put(t, m.Root, "/sys/class/net/"+link+"/mtu", "1500")
	}
	kernel.outputs["docker ps --quiet"] = "a\nb\n"
	kernel.outputs["iptables-save"] = `# Generated
*nat
:POSTROUTING ACCEPT [0:0]
:DOCKER - [0:0]
:DOCKER_OUTPUT - [0:0]
-A OUTPUT -d 127.0.0.11/32 -j DOCKER_OUTPUT
-A OUTPUT -m addrtype --dst-type LOCAL -j DOCKER
-A POSTROUTING -s 172.16.240.0/24 ! -o docker0 -j MASQUERADE
-A POSTROUTING -j KUBE-POSTROUTING
-A DOCKER -i docker0 -j RETURN
COMMIT
*filter
:DOCKER-USER - [0:0]
-A FORWARD -j DOCKER-USER
COMMIT
`

	if err := StopRuntime(t.Context(), m, runtime); err != nil {
		t.Fatal(err)
	}

	want := []string{
		"docker ps --quiet", "docker stop a b", "systemctl stop " + strings.Join(runtime.Units, " "),
		"ip link delete br-0123456789ab", "ip link delete docker0", "iptables-save",
		`iptables-restore --noflush --wait <<< *nat
:DOCKER - [0:0]
-D OUTPUT -m addrtype --dst-type LOCAL -j DOCKER
-D POSTROUTING -s 172.16.240.0/24 ! -o docker0 -j MASQUERADE
-X DOCKER
COMMIT
*filter
:DOCKER-USER - [0:0]
-D FORWARD -j DOCKER-USER
-X DOCKER-USER
COMMIT
`,
	}
	got := kernel.calls[max(0, slices.Index(kernel.calls, want[0])):]
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
