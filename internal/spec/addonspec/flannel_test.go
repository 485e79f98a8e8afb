package addonspec

import (
	"encoding/json"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// upstreamsFlannel holds the parts of Flannel's upstream manifest that the patches rely on.
const upstreamsFlannel = `
kind: ConfigMap
metadata: {name: kube-flannel-cfg}
data: {cni-conf.json: "{}", net-conf.json: "{}"}
---
kind: DaemonSet
metadata: {name: kube-flannel-ds}
spec:
  template:
    spec:
      initContainers: [{name: install-cni-plugin}, {name: install-cni}]
      containers:
      - {name: kube-flannel, image: upstream, args: [], env: [], volumeMounts: [], readinessProbe: {initialDelaySeconds: 5, periodSeconds: 10}}
      volumes: [{name: run}, {name: cni-plugin}, {name: cni}]
`

var services = []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16"), netip.MustParsePrefix("fd00:10:96::/112")}

func flannel(t *testing.T, subnets ...string) (config, daemons *unstructured.Unstructured) {
	t.Helper()
	picked, err := table(t).Pick("flannel")
	if err != nil {
		t.Fatal(err)
	}
	v := Values{Cluster: "c", ServiceSubnets: services, Images: map[string]string{"flannel": "example.com/flannel:1"}}
	for _, s := range subnets {
		v.PodSubnets = append(v.PodSubnets, netip.MustParsePrefix(s))
	}
	objects, err := picked[0].Render(v, [][][]byte{{[]byte(upstreamsFlannel)}})
	if err != nil {
		t.Fatal(err)
	}
	all := kinds(objects)
	return all["ConfigMap kube-flannel-cfg"], all["DaemonSet kube-flannel-ds"]
}

func TestFlannelsNetwork(t *testing.T) {
	for _, test := range []struct {
		subnets []string
		want    map[string]any
	}{
		{[]string{"10.244.0.0/16"}, map[string]any{"EnableIPv4": true, "Network": "10.244.0.0/16"}},
		{[]string{"fd00::/56"}, map[string]any{"EnableIPv4": false, "EnableIPv6": true, "IPv6Network": "fd00::/56"}},
		{[]string{"fd00::/56", "10.1.0.0/16"}, map[string]any{"EnableIPv4": true, "Network": "10.1.0.0/16", "EnableIPv6": true, "IPv6Network": "fd00::/56"}},
	} {
		config, _ := flannel(t, test.subnets...)
		text, _, _ := unstructured.NestedString(config.Object, "data", "net-conf.json")
		var got map[string]any
		if err := json.Unmarshal([]byte(text), &got); err != nil {
			t.Fatalf("%v in %s", err, text)
		}
		test.want["EnableNFTables"], test.want["Backend"] = true, map[string]any{"Type": "vxlan"}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%v: %s", test.subnets, diff)
		}
	}
}

// TestFlannelsPlugins runs the postStart hook that writes a node's CNI configuration and its
// nftables rules for Services.
func TestFlannelsPlugins(t *testing.T) {
	_, daemons := flannel(t, "10.244.0.0/16")
	containers, _, _ := unstructured.NestedSlice(daemons.Object, "spec", "template", "spec", "containers")
	command, _, err := unstructured.NestedStringSlice(containers[0].(map[string]any), "lifecycle", "postStart", "exec", "command")
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		env            string
		ranges, routes []string
	}{
		"IPv4":          {"FLANNEL_SUBNET=10.244.1.1/24\n", []string{"10.244.1.0/24"}, []string{"0.0.0.0/0"}},
		"half of a /24": {"FLANNEL_SUBNET=10.244.1.129/25\n", []string{"10.244.1.128/25"}, []string{"0.0.0.0/0"}},
		"IPv6":          {"FLANNEL_IPV6_SUBNET=fd00:10:244:1::1/64\n", []string{"fd00:10:244:1::/64"}, []string{"::/0"}},
		"both": {
			"FLANNEL_SUBNET=10.244.0.1/24\nFLANNEL_IPV6_SUBNET=fd00:10:244::1/64\n",
			[]string{"10.244.0.0/24", "fd00:10:244::/64"},
			[]string{"0.0.0.0/0", "::/0"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, "subnet.env"), []byte(test.env+"FLANNEL_MTU=1450\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			// Use a fake nft that saves the rules to a file instead of applying them to the host.
			if err := os.WriteFile(filepath.Join(dir, "nft"), []byte("#!/bin/sh\ncat > "+dir+"/rules\n"), 0o700); err != nil {
				t.Fatal(err)
			}
			t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
			script := strings.NewReplacer("/run/flannel", dir, "/etc/cni/net.d", dir).Replace(command[2])
			if out, err := exec.CommandContext(t.Context(), command[0], command[1], script).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			rules, err := os.ReadFile(filepath.Join(dir, "rules"))
			for _, want := range []string{"output ip daddr 10.96.0.0/16 reject", "forward ip6 daddr fd00:10:96::/112 meta l4proto tcp reject with tcp reset"} {
				if err != nil || !strings.Contains(string(rules), want) {
					t.Errorf("%v, no %q in:\n%s", err, want, rules)
				}
			}
			text, err := os.ReadFile(filepath.Join(dir, "10-flannel.conflist"))
			if err != nil {
				t.Fatal(err)
			}
			var got struct {
				Plugins []struct {
					MTU  int
					IPAM struct {
						Ranges [][]struct{ Subnet netip.Prefix }
						Routes []struct{ Dst string }
					}
				}
			}
			if err := json.Unmarshal(text, &got); err != nil {
				t.Fatalf("%v in %s", err, text)
			}
			var ranges, routes []string
			for _, r := range got.Plugins[0].IPAM.Ranges {
				ranges = append(ranges, r[0].Subnet.String())
			}
			for _, r := range got.Plugins[0].IPAM.Routes {
				routes = append(routes, r.Dst)
			}
			if diff := cmp.Diff([][]string{test.ranges, test.routes}, [][]string{ranges, routes}); diff != "" || got.Plugins[0].MTU != 1450 {
				t.Errorf("MTU %d, %s", got.Plugins[0].MTU, diff)
			}
		})
	}
}
