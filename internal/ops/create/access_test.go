package create

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestServerFromWhereTheCommandRuns(t *testing.T) {
	nodes := []cluster.Node{{Node: provider.Node{
		Name: "c-lb", Labels: map[string]string{nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleLoadBalancer)},
		Ports: []provider.Port{{NodePort: nodespec.APIPort, HostAddr: netip.IPv4Unspecified(), HostPort: 4000}},
	}}}
	for want, from := range map[string]provider.Access{
		"https://127.0.0.1:4000": {},
		"https://docker:4000":    {Host: "docker"},
		"https://[fd00::1]:4000": {Host: "fd00::1"},
		"https://lab:4000":       {Host: "lab", SSH: true}, // a cluster of bf07a588
		"https://c-lb:16443":     {Machine: "ide"},
	} {
		if got, err := cluster.ServerOf(nodes, from); got != want || err != nil {
			t.Errorf("%+v: %s, %v, want %s", from, got, err, want)
		}
	}
}

// withTunnel is an engine on an SSH host. The host "strict" forbids forwarding.
type withTunnel struct {
	provider.Provider

	host string
}

func (e withTunnel) Abilities() provider.Abilities {
	can := e.Provider.Abilities()
	can.Tunnel = e
	return can
}

func (withTunnel) Dial(context.Context, netip.AddrPort) (io.ReadWriter, error) {
	return nil, errors.ErrUnsupported
}

func (e withTunnel) Check(context.Context, netip.AddrPort) error {
	if e.host == "strict" {
		return errors.New("forwarding is off")
	}
	return nil
}

// TestAPIWhereItCanBeReached checks that the API does not listen on a remote host's loopback
// address, and that checkAccess fails if kluster could not reach the API.
func TestAPIWhereItCanBeReached(t *testing.T) {
	local, chosen := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.0.0.7")
	for name, tt := range map[string]struct {
		from      provider.Access
		at, want  netip.Addr
		refusedAs string
	}{
		"here":                 {provider.Access{}, local, local, ""},
		"elsewhere":            {provider.Access{Host: "docker"}, local, netip.IPv4Unspecified(), ""},
		"elsewhere, as chosen": {provider.Access{Host: "docker"}, chosen, chosen, ""},
		"over SSH":             {provider.Access{Host: "lab", SSH: true}, local, local, ""},
		"over SSH, as chosen":  {provider.Access{Host: "strict", SSH: true}, chosen, chosen, ""},
		"without forwarding":   {provider.Access{Host: "strict", SSH: true}, local, local, "forwarding is off"},
		"in a machine":         {provider.Access{Machine: "ide"}, local, local, ""},
		"apart":                {provider.Access{Apart: true}, local, local, "different network namespaces"},
		"apart, as chosen":     {provider.Access{Apart: true}, chosen, chosen, ""},
	} {
		p := clustertest.Engine(t)
		p.From = tt.from
		cfg := &clusterconfig.Cluster{Networking: clusterconfig.Networking{APIServerAddress: tt.at}}
		_, err := checkAccess(t.Context(), clustertest.Env(t, withTunnel{p, tt.from.Host}), cfg)
		if tt.refusedAs == "" && err != nil || tt.refusedAs != "" && (err == nil || !strings.Contains(err.Error(), tt.refusedAs)) {
			t.Errorf("%s: %v", name, err)
		}
		if got := cfg.Networking.APIServerAddress; got != tt.want {
			t.Errorf("%s: at %s, want %s", name, got, tt.want)
		}
	}
}

// TestLoopbackProxies checks the warning about a proxy on a loopback address. Inside a node, that
// address would refer to the node itself.
func TestLoopbackProxies(t *testing.T) {
	b := provision.New(nil, &clusterconfig.Cluster{})
	warnOfProxies(b, provider.Host{ProxyEnv: map[string]string{
		"HTTP_PROXY": "http://127.0.0.1:3128", "HTTPS_PROXY": "http://me:secret@localhost:3128", "NO_PROXY": "127.0.0.1",
	}})
	if len(b.Notes) != 2 || strings.Contains(b.Notes[0]+b.Notes[1], "secret") {
		t.Errorf("%q", b.Notes)
	}
	b.Notes = nil
	warnOfProxies(b, provider.Host{ProxyEnv: map[string]string{"HTTP_PROXY": "http://10.0.0.1:3128"}})
	if b.Notes != nil {
		t.Errorf("%q", b.Notes)
	}
}
