package clusterconfig

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

func TestPrepareResolvesPathsAgainstTheirOrigin(t *testing.T) {
	dir, work := t.TempDir(), t.TempDir()
	t.Chdir(work)
	file := filepath.Join(dir, "cluster.yaml")
	if err := os.WriteFile(file, []byte(kluster(`prepare:
  images: [app:dev, db.tar]
  manifests: [deploy]
  charts:
  - {chart: charts/web, valuesFiles: [v.yaml], values: {replicas: 2}}
  - {chart: bitnami/redis, namespace: db}
  - {name: certs, chart: cert-manager, repo: "https://charts.example", version: 1.2.3}
`)), 0o600); err != nil {
		t.Fatal(err)
	}
	o := testOptions()
	o.PathExists = func(path string) bool { return !strings.Contains(path, "bitnami") }
	c, err := Load(file, nil, Flags{
		Load: []string{"./layout"}, Manifests: []string{"more.yaml"},
		Charts: []string{"api=./chart", "oci://r.example:5000/queue:1.0.0", "mail-1.2.3.tgz"},
	}, o)
	if err != nil {
		t.Fatal(err)
	}
	want := v1alpha1.Prepare{
		Images:    []string{"app:dev", filepath.Join(dir, "db.tar"), filepath.Join(work, "layout")},
		Manifests: []string{filepath.Join(dir, "deploy"), filepath.Join(work, "more.yaml")},
		Charts: []v1alpha1.Chart{
			{Name: "web", Chart: filepath.Join(dir, "charts", "web"), Namespace: "default", ValuesFiles: []string{filepath.Join(dir, "v.yaml")}, Values: "{replicas: 2}\n"},
			{Name: "redis", Chart: "bitnami/redis", Namespace: "db"},
			{Name: "certs", Chart: "cert-manager", Repo: "https://charts.example", Version: "1.2.3", Namespace: "default"},
			{Name: "api", Chart: filepath.Join(work, "chart"), Namespace: "default"},
			{Name: "queue", Chart: "oci://r.example:5000/queue:1.0.0", Namespace: "default"},
			{Name: "mail", Chart: filepath.Join(work, "mail-1.2.3.tgz"), Namespace: "default"},
		},
	}
	printed, err := c.File()
	if diff := cmp.Diff(want, c.Prepare) + cmp.Diff(want, printed.Prepare); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

func TestBadPrepare(t *testing.T) {
	o := testOptions()
	o.PathExists = func(path string) bool { return !strings.Contains(path, "gone") }
	for section, want := range map[string]string{
		"images: [gone.tar]":                                     "gone.tar does not exist",
		"images: ['']":                                           "f:3:20: prepare.images[0]: must not be empty",
		"manifests: [gone]":                                      "gone does not exist",
		"manifests: ['https://a.example/x.yaml']":                "must be a local path",
		"charts: [{name: a}]":                                    "prepare.charts[0].chart: is required",
		"charts: [{chart: gone}]":                                "gone does not exist",
		"charts: [{chart: ./a, repo: 'https://a.example'}]":      "cannot be combined",
		"charts: [{chart: ./a, valuesFiles: [gone]}]":            "gone does not exist",
		"charts: [{chart: ./a, values: v.yaml}]":                 "must be a YAML mapping",
		"charts: [{chart: ./a, name: -x}]":                       "not a valid release name",
		"charts: [{chart: ./a, namespace: A}]":                   "not a valid namespace name",
		"steps: [{}]":                                            "prepare.steps[0]: must have exactly one",
		"steps: [{manifest: a, chart: {chart: ./a}}]":            "must have exactly one",
		"steps: [{manifest: gone}]":                              "gone does not exist",
		"steps: [{chart: {chart: ./a}}], charts: [{chart: ./a}]": "duplicate release",
		"steps: [{wait: {for: create}}]":                         "prepare.steps[0].wait.resource: must be TYPE/NAME",
		"wait: [{resource: db/a, for: Ready}]":                   "prepare.wait[0].for: must be condition=NAME",
		"wait: [{resource: db/a, for: create, selector: a=b}]":   "cannot be combined",
		"wait: [{resource: db, for: create, selector: 'a b'}]":   "prepare.wait[0].selector",
		"charts: [{chart: ./a}, {chart: ../a}]":                  "duplicate release",
	} {
		if _, err := Parse("f", []byte(kluster("prepare: {"+section+"}")), Flags{}, o); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", section, err, want)
		}
	}
	if _, err := FromFlags(Flags{Manifests: []string{"gone"}}, o); !strings.HasPrefix(fmt.Sprint(err), "--manifest: ") {
		t.Errorf("got %v, want an error that names the flag", err)
	}
}

func TestRestorePreparesOnlyWhatFlagsRequest(t *testing.T) {
	saved, err := FromFlags(Flags{Load: []string{"old:1"}, Manifests: []string{"old.yaml"}, Charts: []string{"./old"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	restored, err := saved.Record().Resolve(Flags{Load: []string{"new:1"}}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(v1alpha1.Prepare{Images: []string{"new:1"}}, restored.Prepare); diff != "" {
		t.Error(diff)
	}
}

func TestParentOfALinkIsThatOfItsTarget(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(dir, "real", "test"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(filepath.Join(dir, "real", "test"), filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(filepath.Join(dir, "link"))
	c, err := FromFlags(Flags{Manifests: []string{filepath.Join("..", "app.yaml")}}, testOptions())
	if want := filepath.Join(dir, "real", "app.yaml"); err != nil || c.Prepare.Manifests[0] != want {
		t.Errorf("got %+v, %v; want %s", c, err, want)
	}
}
