package clusterconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

func networking(lines string) string {
	return kluster("networking:\n  " + strings.ReplaceAll(lines, "\n", "\n  ") + "\n")
}

func TestSubnets(t *testing.T) {
	for _, test := range []struct{ name, spec, pods, services, nodes string }{
		{"default", "ipFamily: ipv4", "10.244.0.0/16", "10.96.0.0/16", ""},
		{"ipv6", "ipFamily: ipv6", "fd00:10:244::/56", "fd00:10:96::/112", ""},
		{"dual", "ipFamily: dual", "10.244.0.0/16 fd00:10:244::/56", "10.96.0.0/16 fd00:10:96::/112", ""},
		{"dual, IPv6 first", "ipFamily: dual\nserviceSubnet: fd01::/112,10.1.0.0/16", "fd00:10:244::/56 10.244.0.0/16", "fd01::/112 10.1.0.0/16", ""},
		{"dual, one given", "ipFamily: dual\npodSubnet: 10.1.0.0/16", "10.1.0.0/16 fd00:10:244::/56", "10.96.0.0/16 fd00:10:96::/112", ""},
		{"dual, the second given", "ipFamily: dual\npodSubnet: fd01::/56\nserviceSubnet: 10.1.0.0/16,fd02::/112", "10.244.0.0/16 fd01::/56", "10.1.0.0/16 fd02::/112", ""},
		{"host bits", "podSubnet: 10.1.2.3/16", "10.1.0.0/16", "10.96.0.0/16", ""},
		{"nodes", "nodeSubnet: 172.30.0.0/29", "10.244.0.0/16", "10.96.0.0/16", "172.30.0.0/29"},
		{"spaces", "ipFamily: dual\nnodeSubnet: 172.30.0.0/29, fd09::/64", "10.244.0.0/16 fd00:10:244::/56", "10.96.0.0/16 fd00:10:96::/112", "172.30.0.0/29 fd09::/64"},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, err := Parse("f", []byte(networking(test.spec)), Flags{}, testOptions())
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, list := range []any{c.Networking.PodSubnets, c.Networking.ServiceSubnets, c.Networking.NodeSubnets} {
				got = append(got, strings.Trim(fmt.Sprint(list), "[]"))
			}
			if diff := cmp.Diff([]string{test.pods, test.services, test.nodes}, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestBadNetworking(t *testing.T) {
	for _, test := range []struct{ spec, want string }{
		{"podSubnet: 10.244.0.0", `podSubnet: "10.244.0.0" is not a valid subnet`},
		{"podSubnet: ::ffff:10.0.0.0/112", "is not a valid subnet"},
		{"podSubnet: fd00::/56", "podSubnet: the subnet does not match ipFamily ipv4"},
		{"podSubnet: 10.1.0.0/16,fd00::/56", "podSubnet: two subnets require ipFamily dual (set networking.ipFamily to dual)"},
		{"ipFamily: dual\npodSubnet: 10.1.0.0/16,10.2.0.0/16", "podSubnet: must be one subnet, or one of each family"},
		{"ipFamily: dual\nnodeSubnet: 172.30.0.0/24", "nodeSubnet: ipFamily dual requires one subnet of each family"},
		{"ipFamily: dual\npodSubnet: 10.1.0.0/16,fd00::/56\nserviceSubnet: fd01::/112,10.2.0.0/16", "IPv4 and IPv6 must be in the same order"},
		{"podSubnet: 10.96.0.0/12", "10.96.0.0/16 overlaps 10.96.0.0/12 in networking.podSubnet"},
		{"nodeSubnet: 10.244.3.0/24", "nodeSubnet: 10.244.3.0/24 overlaps 10.244.0.0/16 in networking.podSubnet"},
		{"podSubnet: 10.0.0.0/7", "podSubnet: 10.0.0.0/7 is too large: with a /24 per node, it must be /8 or smaller"},
		{"podSubnet: 10.0.0.0/25", "podSubnet: 10.0.0.0/25 is too small for 1 node(s): each node needs a /24"},
		{"podSubnet: 127.0.0.0/16", "127.0.0.0/16 is the loopback subnet"},
		{"podSubnet: 0.0.0.0/0", "0.0.0.0/0 cannot be used: multicast, link-local and /0"},
		{"serviceSubnet: 10.0.0.0/11", "serviceSubnet: 10.0.0.0/11 is too large: it must be /12 or smaller"},
		{"serviceSubnet: 10.0.0.0/29", "serviceSubnet: 10.0.0.0/29 is too small: it must be /28 or larger"},
		{"nodeSubnet: 172.30.0.0/30", "nodeSubnet: 172.30.0.0/30 is too small: 5 addresses are needed"},
		{"network: a/b", `networking.network: "a/b" is not a valid network name`},
		{"network: bridge", `"bridge" is a built-in network`},
		{"network: mesh\nnodeSubnet: 172.30.0.0/24", "cannot be combined with networking.nodeSubnet"},
		{"apiServerPort: 70000", "apiServerPort: must be from 1 to 65535, not 70000"},
		{"kubeProxyMode: userspace", "kubeProxyMode: must be iptables, nftables, ipvs or none"},
		{"apiBalancer: ngnix", `networking.apiBalancer: must be haproxy, nginx or keepalived, not "ngnix" (did you mean "nginx"?)`},
		{"apiBalancer: nginx\nloadBalancerPorts: [{containerPort: 80, hostPort: 8080}]", "cannot publish Service ports during cluster creation when networking.apiBalancer is nginx (add them afterwards with kluster port add)"},
		{"cni: overlai", `networking.cni: must be default, none or overlay, not "overlai" (did you mean "overlay"?)`},
	} {
		t.Run(test.spec, func(t *testing.T) {
			_, err := Parse("f", []byte(networking(test.spec)), Flags{}, testOptions())
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got  %v\nwant %s", err, test.want)
			}
		})
	}
}

// TestSubnetHasRoomForVirtualIP checks that no node gets the virtual IP.
func TestSubnetHasRoomForVirtualIP(t *testing.T) {
	for nodes, want := range map[int]string{3: "", 4: "172.30.0.0/29 is too small: the keepalived virtual IP leaves room for only 3 nodes"} {
		text := networking("apiBalancer: keepalived\nnodeSubnet: 172.30.0.0/29") + fmt.Sprintf("nodes: [{}, {role: worker, count: %d}]\n", nodes-1)
		_, err := Parse("f", []byte(text), Flags{}, testOptions())
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%d nodes: %v, want %q", nodes, err, want)
		}
	}
}

func TestHostPorts(t *testing.T) {
	const api = "networking: {apiServerPort: 6443}\n"
	for _, test := range []struct{ name, spec, want string }{
		{"free ones", "nodes: [{extraPortMappings: [{containerPort: 1}, {containerPort: 1}]}]", ""},
		{"protocols", "nodes: [{extraPortMappings: [{containerPort: 1, hostPort: 80}, {containerPort: 1, hostPort: 80, protocol: udp}]}]", ""},
		{"addresses", "nodes: [{extraPortMappings: [{containerPort: 1, hostPort: 80}, {containerPort: 1, hostPort: 80, listenAddress: 127.0.0.9}]}]", ""},
		{
			"twice", "nodes: [{extraPortMappings: [{containerPort: 1, hostPort: 80}]}, {role: worker, extraPortMappings: [{containerPort: 1, hostPort: 80}]}]",
			"nodes[1].extraPortMappings[0].hostPort: host port 80/TCP is already used by nodes[0].extraPortMappings[0].hostPort",
		},
		{"everywhere", "nodes: [{extraPortMappings: [{containerPort: 1, hostPort: 80}, {containerPort: 1, hostPort: 80, listenAddress: '::'}]}]", "already used by"},
		{"the API's", api + "nodes: [{extraPortMappings: [{containerPort: 1, hostPort: 6443}]}]", "already used by networking.apiServerPort"},
		{"count", "nodes: [{}, {role: worker, count: 2, extraPortMappings: [{containerPort: 1, hostPort: 80}]}]", "2 nodes cannot share host port 80"},
		{"count, free", "nodes: [{}, {role: worker, count: 2, extraPortMappings: [{containerPort: 1}]}]", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := Parse("f", []byte(kluster(test.spec)), Flags{}, testOptions())
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got  %v\nwant %s", err, test.want)
			}
		})
	}
}

func TestPodNetworkOfFileAndFlag(t *testing.T) {
	const file = "ipFamily: dual\ncni: none"
	for name, test := range map[string]struct{ text, flag, want string }{
		"neither":               {networking("ipFamily: dual"), "", "default"},
		"file":                  {networking(file), "", "none"},
		"flag over file":        {networking(file), "overlay", "overlay"},
		"flag over kind's file": {"apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\nnetworking: {ipFamily: dual, disableDefaultCNI: true}\n", "overlay", "overlay"},
	} {
		c, err := Parse("f", []byte(test.text), Flags{Fields: v1alpha1.Cluster{Networking: v1alpha1.Networking{CNI: test.flag}}}, testOptions())
		if err != nil || c.Networking.CNI != test.want || c.Networking.IPFamily != familyDual {
			t.Errorf("%s: %+v, %v", name, c, err)
		}
	}
}

// A pod network cannot be listed as an add-on. Add-ons are installed after the nodes are Ready, but
// nodes need the pod network to become Ready.
func TestPodNetworkIsRejectedAsAddon(t *testing.T) {
	_, err := Parse("f", []byte(kluster("addons: [figures, overlay]\n")), Flags{}, testOptions())
	if err == nil || !strings.Contains(err.Error(), "addons[1]: overlay is a pod network (set networking.cni instead, or pass --cni overlay)") {
		t.Errorf("err = %v", err)
	}
}

func TestPortsOfAKindFile(t *testing.T) {
	const head = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\n"
	const unset = "nodes: [{extraPortMappings: [{containerPort: 80}]}]\n"
	const loopback = "nodes: [{extraPortMappings: [{containerPort: 80, listenAddress: 127.0.0.1}]}]\n"
	const ipv6 = "networking: {ipFamily: ipv6}\n"
	for name, test := range map[string]struct {
		file    string
		naming  naming.Scheme
		overTCP bool
		want    string
	}{
		"kluster create":                 {file: head + unset, want: "127.0.0.1"},
		"kluster create with IPv6":       {file: head + unset + ipv6, want: "::1"},
		"kluster kind":                   {file: head + unset, naming: naming.Kind, want: "0.0.0.0"},
		"kluster kind with IPv6":         {file: head + unset + ipv6, naming: naming.Kind, want: "::"},
		"kluster kind with an address":   {file: head + loopback, naming: naming.Kind, want: "127.0.0.1"},
		"kluster kind with another file": {file: "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n" + unset, naming: naming.Kind, want: "127.0.0.1"},
		"docker:dind":                    {file: head + unset, overTCP: true, want: "0.0.0.0"},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions()
			o.Naming = test.naming
			o.IsEngineOverTCP = func() bool { return test.overTCP }

			c, err := Parse("f", []byte(test.file), Flags{}, o)
			if err != nil {
				t.Fatal(err)
			}
			if got := c.Nodes[0].Ports[0].ListenAddress; got != test.want {
				t.Errorf("the port listens on %s, want %s", got, test.want)
			}
		})
	}
}
