package loadbalancer

import (
	"errors"
	"maps"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/internal/testutil/golden"
)

func backend(name, addr string) Backend {
	return Backend{Name: name, Addr: netip.MustParseAddrPort(addr)}
}

var configs = map[string]Config{
	"one":   {Port: nodespec.APIPort, Backends: []Backend{backend("a-control-plane-1", "172.28.0.3:6443")}},
	"three": {Port: nodespec.APIPort, Backends: []Backend{backend("a", "172.28.0.3:6443"), backend("b", "172.28.0.4:6443"), backend("c", "172.28.0.5:6443")}},
	"services": {Port: nodespec.APIPort, Backends: []Backend{backend("a", "172.28.0.3:6443")}, Services: []Service{
		{Listen: 20000, Port: 80, Addrs: []netip.Addr{netip.MustParseAddr("172.28.0.128"), netip.MustParseAddr("172.28.0.129")}},
		{Listen: 20001, Port: 80, Addrs: []netip.Addr{netip.MustParseAddr("fd00:1::ff00")}},
	}},
	"ipv6": {Port: nodespec.APIPort, IPv6: true, Backends: []Backend{backend("a", "[fd00:1::3]:6443"), backend("b", "[fd00:1::4]:6443")}},
}

// allConfigs returns the test configurations, plus one that forwards only Services.
func allConfigs() map[string]Config {
	all := maps.Clone(configs)
	all["ports"] = Config{Services: configs["services"].Services}
	return all
}

func TestRenderGolden(t *testing.T) {
	for name, c := range allConfigs() {
		t.Run(name, func(t *testing.T) {
			got, err := renderHAProxy(c)
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, filepath.Join("testdata", name+".golden"), string(got))
		})
	}
}

func TestRenderErrors(t *testing.T) {
	for name, c := range map[string]Config{
		"no backends":             {Port: 1},
		"no address":              {Port: 1, Backends: []Backend{{Name: "a"}}},
		"no address of a Service": {Port: 1, Backends: []Backend{backend("a", "10.0.0.1:1")}, Services: []Service{{Listen: 2, Port: 80}}},
		"no name":                 {Port: 1, Backends: []Backend{{Addr: netip.MustParseAddrPort("10.0.0.1:1")}}},
	} {
		if got, err := renderHAProxy(c); err == nil {
			t.Errorf("%s: no error, but\n%s", name, got)
		}
	}
}

func TestServices(t *testing.T) {
	for name, c := range allConfigs() {
		if diff := cmp.Diff(c.Services, Services(rendered(t, c)), cmp.Comparer(func(a, b netip.Addr) bool { return a == b })); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// installed skips the test if the given load balancer is not installed on the host.
func installed(t *testing.T, kind string) {
	t.Helper()
	if _, err := exec.LookPath(Get(kind).Command[0]); err != nil {
		t.Skipf("%s is not installed: %v", kind, err)
	}
}

// TestRenderedConfigIsValid validates each rendered configuration with the load balancer's own
// binary.
func TestRenderedConfigIsValid(t *testing.T) { eachKind(t, testTheyTakeIt) }

func testTheyTakeIt(t *testing.T, name string) {
	t.Helper()
	installed(t, name)
	kind := Get(name)
	ca, err := pki.New(time.Now(), nil, pki.ECDSA)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range allConfigs() {
		if len(c.Services) > 0 && !kind.Services {
			continue
		}
		c.CAFile = filepath.Join(t.TempDir(), "ca.crt")
		file := filepath.Join(t.TempDir(), "config")
		text, err := kind.Render(c)
		if err := errors.Join(err, os.WriteFile(c.CAFile, ca.CACertificate(), 0o644), os.WriteFile(file, text, 0o644)); err != nil {
			t.Fatal(err)
		}
		out, err := exec.CommandContext(t.Context(), kind.Check[0], append(kind.Check[1:], file)...).CombinedOutput()
		if err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

// TestHAProxyExposesNoAdminPort checks that haproxy's admin interface is a private socket, not a
// port.
func TestHAProxyExposesNoAdminPort(t *testing.T) {
	for name, c := range configs {
		got, err := renderHAProxy(c)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(got)) {
			words := strings.Fields(line)
			if len(words) == 0 || line == "  stats socket "+Socket+" mode 600 level admin\n" {
				continue
			}
			if words[0] == "stats" || words[0] == "listen" || words[0] == "program" || words[0] == "http-request" {
				t.Errorf("%s: %s", name, line)
			}
		}
	}
}
