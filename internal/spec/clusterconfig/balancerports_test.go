package clusterconfig

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
)

func TestPortFlags(t *testing.T) {
	for _, test := range []struct {
		flag string
		want PortMapping
	}{
		{"8080:80", PortMapping{80, 8080, "127.0.0.1", "TCP"}},
		{"8080:80@loadbalancer", PortMapping{80, 8080, "127.0.0.1", "TCP"}},
		{"0.0.0.0:8080:80/tcp@loadbalancer", PortMapping{80, 8080, "0.0.0.0", "TCP"}},
		{"[::1]:8443:443", PortMapping{443, 8443, "::1", "TCP"}},
		{"0:80", PortMapping{80, 0, "127.0.0.1", "TCP"}},
	} {
		c, err := FromFlags(Flags{Ports: []string{test.flag}}, testOptions())
		if err != nil {
			t.Errorf("%s: %v", test.flag, err)
			continue
		}
		if diff := cmp.Diff([]PortMapping{test.want}, c.Networking.LoadBalancerPorts); diff != "" {
			t.Errorf("%s: %s", test.flag, diff)
		}
	}
}

func TestBadPortFlags(t *testing.T) {
	for flag, want := range map[string]string{
		"":                   `--port: "" must end with a Service port`,
		"80":                 "--port: \"80\" must include a host port",
		"8080:":              "must end with a Service port",
		"8080:0":             "must end with a Service port from 1 to 65535",
		"70000:80":           "must include a host port",
		"x:80":               "must include a host port",
		"host:8080:80":       "has an invalid listen address",
		"8080:80@server:0":   "only @loadbalancer is allowed; publish node ports with extraPortMappings",
		"8080:80@agent:0":    "has an unsupported target",
		"8080:80/udp":        "--port: only TCP can be forwarded, not UDP",
		"8080:80/quic":       `unknown protocol "quic"`,
		"8080:80/tcp/tcp@lb": "has an unsupported target",
		"8080:svc/web:80":    "create the Service first, then run: kluster port add 8080:svc/web:80",
	} {
		if _, err := FromFlags(Flags{Ports: []string{flag}}, testOptions()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q in it", flag, err, want)
		}
	}
}

func TestPortFlagWithKindFileListensOnLoopback(t *testing.T) {
	file := "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\nnodes: [{extraPortMappings: [{containerPort: 30080, hostPort: 9090}]}]"
	o := testOptions()
	o.IsEngineOverTCP = func() bool { return true }
	c, err := Parse("f", []byte(file), Flags{Ports: []string{"8080:80"}}, o)
	if err != nil {
		t.Fatal(err)
	}
	if flag, node := c.Networking.LoadBalancerPorts[0].ListenAddress, c.Nodes[0].Ports[0].ListenAddress; flag != "127.0.0.1" || node != "0.0.0.0" {
		t.Errorf("--port listens on %s and extraPortMappings on %s, want 127.0.0.1 and 0.0.0.0", flag, node)
	}
}

func TestIPVSIsAcceptedFromSet(t *testing.T) {
	c, err := FromFlags(Flags{Set: []string{"networking.kubeProxyMode=ipvs"}}, testOptions())
	if err != nil || c.Networking.KubeProxyMode != "ipvs" {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestCheckPorts(t *testing.T) {
	web := func(namespace string) types.NamespacedName {
		return types.NamespacedName{Namespace: namespace, Name: "web"}
	}
	for text, want := range map[string]ServicePort{
		"8080:80":                      {PortMapping: PortMapping{80, 8080, "", "TCP"}},
		"0.0.0.0:0:443":                {PortMapping: PortMapping{443, 0, "0.0.0.0", "TCP"}},
		"8080:svc/web:80":              {PortMapping{80, 8080, "", "TCP"}, web("mine")},
		"8080:service/web.shop:80/tcp": {PortMapping{80, 8080, "", "TCP"}, web("shop")},
		"[::1]:8080:svc/shop/web:80":   {PortMapping{80, 8080, "::1", "TCP"}, web("shop")},
	} {
		got, err := CheckPorts([]string{text}, "mine")
		if diff := cmp.Diff([]ServicePort{want}, got); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", text, err, diff)
		}
	}
	for want, texts := range map[string][]string{
		`port 80: "80" must include a host port`:                           {"80"},
		"port 8080:81: host port 8080/TCP is already used by port 8080:80": {"80", "8080:80", "8080:81"},
		"port 8080:80/udp: only TCP can be forwarded, not UDP":             {"8080:80/udp"},
		"port 8080:svc/web: the Service port is missing":                   {"8080:svc/web"},
		`"svc/web:80" must include a host port`:                            {"svc/web:80"},
		`"8080:svc/web:http" must end with a Service port`:                 {"8080:svc/web:http"},
		`"default/" is not a valid Service name`:                           {"8080:svc/:80"},
		`"a/b/c" is not a valid Service name`:                              {"8080:svc/a/b/c:80"},
		"is already used by port 8080:svc/a:80":                            {"8080:svc/a:80", "8080:svc/b:80"},
	} {
		if _, err := CheckPorts(texts, "default"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q in it", texts, err, want)
		}
	}
}

func TestBalancerPorts(t *testing.T) {
	file := networking("loadBalancerPorts:\n- {containerPort: 80, hostPort: 8080}")
	c, err := Parse("f", []byte(file), Flags{Ports: []string{"8443:443"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	want := []PortMapping{{80, 8080, "127.0.0.1", "TCP"}, {443, 8443, "127.0.0.1", "TCP"}}
	if diff := cmp.Diff(want, c.Networking.LoadBalancerPorts); diff != "" {
		t.Error(diff)
	}
	for _, test := range []struct {
		spec, want string
		flags      []string
	}{
		{"loadBalancerPorts:\n- {containerPort: 80, protocol: UDP}", "f:5:5: networking.loadBalancerPorts[0]: only TCP can be forwarded, not UDP", nil},
		{"loadBalancer: none\nloadBalancerPorts:\n- {containerPort: 80}", "cannot forward ports to Services when networking.loadBalancer is none", nil},
		{"loadBalancer: metal", `networking.loadBalancer: must be default or none, not "metal"`, nil},
		{"apiServerPort: 8080\nloadBalancerPorts:\n- {containerPort: 80, hostPort: 8080}", "host port 8080/TCP is already used by networking.apiServerPort", nil},
		{"apiServerPort: 8080", "--port: host port 8080/TCP is already used by networking.apiServerPort", []string{"8080:80"}},
	} {
		_, err := Parse("f", []byte(networking(test.spec)), Flags{Ports: test.flags}, testOptions())
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v, want %q in it", test.spec, err, test.want)
		}
	}
}

// FuzzPort checks that every --port value is either rejected or parsed into valid ports.
func FuzzPort(f *testing.F) {
	for _, s := range []string{"8080:80", "[::1]:1:2/tcp@loadbalancer", "a:b:c", "::", "@", "0:65535/"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		m, complaint := parsePort(s)
		if complaint == "" && (m.ContainerPort < 1 || m.ContainerPort > 65535 || m.HostPort < 0 || m.HostPort > 65535) {
			t.Errorf("%q: %+v", s, m)
		}
	})
}
