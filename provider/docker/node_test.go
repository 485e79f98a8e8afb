//go:build integration

package docker

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest/program"
	"github.com/kluster-project/kluster/provider"
)

// TestSystemNode starts a node with all the privileges that systemd needs. The Docker daemon itself
// may lack some capabilities.
func TestSystemNode(t *testing.T) {
	p, spec := withImage(t, "system")
	spec.System, spec.Restart, spec.Volumes = true, true, []string{"/var/lib/data"}
	spec.CPUs, spec.Memory = 0.5, 64<<20
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	status := output(t, p, node.ID, "file", "/proc/self/status")
	last := output(t, p, node.ID, "file", "/proc/sys/kernel/cap_last_cap")
	got, err := parseMissing([]byte(status), []byte(last))
	if err != nil {
		t.Fatal(err)
	}
	host, err := p.Host(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	// Ignore capabilities numbered above AUDIT_READ, because Docker 20.10 does not know them and
	// cannot grant them.
	got = slices.DeleteFunc(got, func(name string) bool {
		return capNumber(name) > capNumber("CAP_AUDIT_READ")
	})
	slices.Sort(got)
	if diff := cmp.Diff(union(host.MissingCaps, withheldCaps()), got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("capabilities that the node lacks (-engine lacks or we withhold +node lacks):\n%s", diff)
	}
	if got := output(t, p, node.ID, "env", "container"); got != "docker\n" {
		t.Errorf("container is %q", got)
	}
}

// TestConfinedNode checks that a confined node's process has no capabilities and cannot gain any,
// whichever user it runs as.
func TestConfinedNode(t *testing.T) {
	p, spec := withImage(t, "confined")
	spec.Confined, spec.User = true, "65534:65534"
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	status := []byte(output(t, p, node.ID, "file", "/proc/self/status"))
	for field, want := range map[string]string{"CapEff": "0000000000000000", "CapBnd": "0000000000000000", "NoNewPrivs": "1", "Uid": "65534\t65534\t65534\t65534"} {
		if got, _ := statusField(status, field); got != want {
			t.Errorf("%s is %q, want %q", field, got, want)
		}
	}
}

func capNumber(name string) int {
	return slices.IndexFunc(capabilities, func(c capability) bool { return "CAP_"+c.name == name })
}

// TestUnknownCapDropped checks against a real daemon that an unknown capability is removed from
// CapDrop.
func TestUnknownCapDropped(t *testing.T) {
	p, spec := withImage(t, "caps")
	req, err := newRequest(spec)
	if err != nil {
		t.Fatal(err)
	}
	req.host.CapDrop = []string{"CAP_CHOWN", "CAP_OF_TOMORROW"}
	if _, err := p.create(t.Context(), spec.Name, req); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"CAP_CHOWN"}, []string(req.host.CapDrop)); diff != "" {
		t.Errorf("dropped (-want +got):\n%s", diff)
	}
}

// TestExecMissingCommand checks that a missing executable is reported as an ExecError, although the
// failure comes from the container runtime.
func TestExecMissingCommand(t *testing.T) {
	p, node := startedNode(t, "missing")
	err := p.Exec(t.Context(), node.ID, provider.Command{Args: []string{"/no/such"}})
	var failed *provider.ExecError
	if !errors.As(err, &failed) || failed.Code != 126 && failed.Code != 127 || !strings.Contains(failed.Output, "/no/such") {
		t.Errorf("got %v", err)
	}
}

// TestExecTerminal runs a command on a terminal, which turns \n into \r\n.
func TestExecTerminal(t *testing.T) {
	p, node := startedNode(t, "tty")
	var stdout bytes.Buffer
	err := p.Exec(t.Context(), node.ID, provider.Command{
		Args: []string{program.Path, "echo", "hello"}, Stdout: &stdout, TTY: true, Cols: 80, Rows: 24,
		Resize: make(chan [2]uint),
	})
	if err != nil || stdout.String() != "hello\r\n" {
		t.Errorf("got %q and error %v", stdout.String(), err)
	}
}

// withImage loads a test image and returns a minimal spec for a node with the given name. When the
// test ends, the image and all objects with the spec's labels are removed.
func withImage(t *testing.T, name string) (*Provider, provider.NodeSpec) {
	t.Helper()
	p := newProvider(t)
	ref, sel := testPrefix+name+":1", provider.Selector{"io.kluster.test": testPrefix + name}
	if err := p.LoadImage(t.Context(), ref, providertest.BuildImage(t), nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		if err := errors.Join(p.Remove(ctx, sel), p.RemoveImage(ctx, ref)); err != nil {
			t.Error(err)
		}
	})
	return p, provider.NodeSpec{Name: testPrefix + name, Image: ref, Labels: sel}
}

// startedNode creates and starts an ordinary node, which is removed when the test ends.
func startedNode(t *testing.T, name string) (*Provider, provider.Node) {
	t.Helper()
	p, spec := withImage(t, name)
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	return p, node
}

// output runs a testnode command in a node.
func output(t *testing.T, p *Provider, id string, args ...string) string {
	t.Helper()
	var stdout bytes.Buffer
	cmd := provider.Command{Args: append([]string{program.Path}, args...), Stdout: &stdout}
	if err := p.Exec(t.Context(), id, cmd); err != nil {
		t.Fatal(err)
	}
	return stdout.String()
}

// TestDefaultNetworkOfNode checks that a node's default network is listed. A registry would otherwise
// take it for a deleted network, and leave it.
func TestDefaultNetworkOfNode(t *testing.T) {
	p, spec := withImage(t, "default")
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	all, err := p.Networks(t.Context(), nil)
	if err != nil || !slices.ContainsFunc(all, func(n provider.Network) bool {
		return slices.Contains(node.Networks, n.Name) && slices.Contains([]string{"", n.ID}, node.NetworkIDs[n.Name])
	}) {
		t.Errorf("the node is on %v %v, but the networks are %v, %v", node.Networks, node.NetworkIDs, all, err)
	}
}

// TestFixedAddressWithoutASubnet checks that a node with a fixed address starts on a network whose
// subnet Docker chose, and that the node still reports that address.
func TestFixedAddressWithoutASubnet(t *testing.T) {
	p, spec := withImage(t, "addresses")
	spec.Network = spec.Name + "-net"
	created, err := p.api.NetworkCreate(t.Context(), spec.Network, network.CreateOptions{Labels: spec.Labels})
	if err != nil {
		t.Fatal(err)
	}
	existing, err := p.api.NetworkInspect(t.Context(), created.ID, network.InspectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if allowsFixedAddrs(existing) {
		t.Errorf("somebody seems to have chosen %+v", existing.IPAM.Config)
	}
	subnet := netip.MustParsePrefix(existing.IPAM.Config[0].Subnet)
	spec.Addrs = []netip.Addr{subnet.Addr().Next().Next().Next().Next()}
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	if node, err = p.node(t.Context(), node.ID); err != nil || !slices.Equal(node.Addrs, spec.Addrs) {
		t.Errorf("its addresses are %v, want %v, %v", node.Addrs, spec.Addrs, err)
	}
}

// TestPolicyOfANode checks that a running node's restart policy restarts it no matter how the
// daemon exits, and that a stopped node's policy keeps it stopped.
func TestPolicyOfANode(t *testing.T) {
	p, spec := withImage(t, "policy")
	spec.Restart = true
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	start := func() error { return p.StartNode(t.Context(), node.ID) }
	stop := func() error { return p.StopNode(t.Context(), node.ID, time.Second) }
	kill := func() error { return p.KillNode(t.Context(), node.ID, "KILL") }
	byEngine := func() error { return p.api.ContainerStop(t.Context(), node.ID, container.StopOptions{}) }
	for i, step := range []struct {
		do   func() error
		want container.RestartPolicyMode
	}{
		{func() error { return nil }, container.RestartPolicyAlways},
		{start, container.RestartPolicyAlways},
		{stop, container.RestartPolicyUnlessStopped},
		{stop, container.RestartPolicyUnlessStopped},
		{start, container.RestartPolicyAlways},
		{kill, container.RestartPolicyAlways},
		{start, container.RestartPolicyAlways},
		{byEngine, container.RestartPolicyAlways},
		{stop, container.RestartPolicyUnlessStopped},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		c, err := p.api.ContainerInspect(t.Context(), node.ID)
		if err != nil {
			t.Fatal(err)
		}
		if got := c.HostConfig.RestartPolicy.Name; got != step.want {
			t.Errorf("after step %d the policy is %q, want %q", i+1, got, step.want)
		}
	}
}
