package loadbalancer

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/testutil/golden"
)

func TestNginxGolden(t *testing.T) {
	for _, name := range []string{"three", "ipv6"} {
		config, err := renderNginx(configs[name])
		if err != nil {
			t.Fatal(err)
		}
		golden.Check(t, filepath.Join("testdata", "nginx-"+name+".golden"), string(config))
		if got, err := nginxBackends(config); err != nil || !slices.Equal(got, configs[name].Backends) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// TestNginxBackendsAreSet checks that replacing the backends gives the same result as rendering
// them.
func TestNginxBackendsAreSet(t *testing.T) {
	three, err := renderNginx(configs["three"])
	if err != nil {
		t.Fatal(err)
	}
	want, err := renderNginx(configs["one"])
	if err != nil {
		t.Fatal(err)
	}
	got, err := setNginxBackends(three, configs["one"].Backends)
	if err != nil || string(got) != string(want) {
		t.Errorf("%v\n%s", err, got)
	}
}

func TestNginxErrors(t *testing.T) {
	for name, c := range map[string]Config{"no backends": {Port: 1}, "ports of Services": configs["services"], "no API": {Backends: configs["one"].Backends}} {
		if got, err := renderNginx(c); err == nil {
			t.Errorf("%s: no error, but\n%s", name, got)
		}
	}
	if _, err := setNginxBackends([]byte("events {}\n"), configs["one"].Backends); err == nil {
		t.Error("a configuration that is not ours was changed")
	}
}
