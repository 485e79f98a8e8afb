package e2erun

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestDriversOfASuite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "mine.yaml")
	if err := os.WriteFile(file, []byte("DriverInfo: {Name: csi.example.com}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		named        []string
		labels       string
		args, addons int
	}{
		{nil, "Driver: containsAny {local.csi.kluster.dev} &&", 1, 1},
		{[]string{file}, "Driver: containsAny {csi.example.com} &&", 1, 0},
		{[]string{"csi-local", file}, "Driver: containsAny {local.csi.kluster.dev, csi.example.com} &&", 2, 1},
	} {
		made := &clusterconfig.Cluster{}
		r := (&Runner{}).newRun(Options{Suite: "csi", CSIDrivers: test.named, Target: Target{Create: []*clusterconfig.Cluster{made}}})
		defer r.clean()
		if err := r.findSuite(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(r.suite.Labels, test.labels) {
			t.Errorf("%v: labels %q", test.named, r.suite.Labels)
		}
		if diff := cmp.Diff(test.addons, len(made.Addons)); diff != "" {
			t.Errorf("%v: add-ons of a cluster that is made: %s", test.named, diff)
		}
		args := 0
		for _, a := range kubernetesArgs(r.drivers, "") {
			if drivers, ok := strings.CutPrefix(a, "--storage.testdriver="); ok {
				args++
				if _, err := os.Stat(drivers); err != nil {
					t.Error(err)
				}
			}
		}
		if args != test.args {
			t.Errorf("%v: %d files for the specs", test.named, args)
		}
	}
}

func TestBadDrivers(t *testing.T) {
	nameless := filepath.Join(t.TempDir(), "nameless.yaml")
	if err := os.WriteFile(nameless, []byte("DriverInfo: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ suite, driver, want string }{
		"no such file":          {"csi", "csi-locl", "no such file"},
		"no storage driver":     {"csi", "metrics-server", "no such file"},
		"no name":               {"csi", nameless, "DriverInfo.Name"},
		"a suite of no drivers": {"smoke", "csi-local", "suite smoke"},
	} {
		r := (&Runner{}).newRun(Options{Suite: test.suite, CSIDrivers: []string{test.driver}})
		err := r.findSuite(t.Context(), nil)
		r.clean()
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: err = %v", name, err)
		}
	}
}
