package loadbalancer

import (
	"net/netip"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func rendered(t *testing.T, c Config) []byte {
	t.Helper()
	text, err := renderHAProxy(c)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

var sameBackends = cmpopts.EquateComparable(Backend{})

func TestBackendsAreReadBack(t *testing.T) {
	for name, c := range configs {
		got, err := haproxyBackends(rendered(t, c))
		if diff := cmp.Diff(c.Backends, got, sameBackends); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

// TestBackendsAreSet checks that replacing the backends gives the same result as rendering them.
func TestBackendsAreSet(t *testing.T) {
	for name, c := range configs {
		for other, o := range configs {
			want := c
			want.Backends = o.Backends
			got, err := setHAProxyBackends(rendered(t, c), o.Backends)
			if diff := cmp.Diff(string(rendered(t, want)), string(got)); err != nil || diff != "" {
				t.Errorf("%s with those of %s: %v\n%s", name, other, err, diff)
			}
		}
	}
}

// Nodes can be added to clusters that were created by earlier kluster releases. Each test file is
// named after the commit that generated it.
func TestReleasedConfigurations(t *testing.T) {
	text, err := os.ReadFile("testdata/released/02ea510.cfg")
	if err != nil {
		t.Fatal(err)
	}
	before, err := haproxyBackends(text)
	if err != nil || len(before) != 3 {
		t.Fatal(before, err)
	}
	more := append(before, Backend{Name: "d", Addr: netip.MustParseAddrPort("172.28.0.6:6443")})
	if text, err = setHAProxyBackends(text, more); err != nil {
		t.Fatal(err)
	}
	if after, err := haproxyBackends(text); err != nil || !slices.Equal(after, more) {
		t.Errorf("%v, %v", after, err)
	}
}

func TestForeignConfigurations(t *testing.T) {
	good := configs["one"].Backends
	for name, text := range map[string]string{
		"no section":          "listen api\n",
		"options of a server": "backend apiservers\n  server a 10.0.0.1:1 check\n",
		"a name":              "backend apiservers\n  server a b:1\n",
	} {
		if got, err := haproxyBackends([]byte(text)); err == nil {
			t.Errorf("%s: %v", name, got)
		}
	}
	if _, err := setHAProxyBackends([]byte("listen api\n"), good); err == nil {
		t.Error("backends were set nowhere")
	}
	if _, err := setHAProxyBackends(rendered(t, configs["one"]), nil); err == nil {
		t.Error("no backends were set")
	}
	if _, err := serverOptions([]byte("backend apiservers\n  server a 10.0.0.1:1\n")); err == nil {
		t.Error("no error without options")
	}
}
