//go:build unix

package prepare

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// fakeHelm puts a script on the PATH, and returns a function that reads what the script has logged
// to $LOG.
func fakeHelm(t *testing.T, script string) (log func() string) {
	t.Helper()
	dir := tree(t, map[string]string{"helm": "#!/bin/sh\n" + script})
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("LOG", filepath.Join(dir, "log"))
	return func() string {
		text, _ := os.ReadFile(filepath.Join(dir, "log"))
		return string(text)
	}
}

func TestHelmArguments(t *testing.T) {
	t.Setenv("HELM_KUBECONTEXT", "production")
	log := fakeHelm(t, `[ "$1" = get ] || { echo "$*"; cat; echo "$(ls -l "$KUBECONFIG" | cut -c1-10) $(cat "$KUBECONFIG")$HELM_KUBECONTEXT"; } >>"$LOG"`)
	c, temp := newCluster(t), t.TempDir()
	t.Setenv("TMPDIR", temp)
	err := c.prepare(t, doc("v1", "ConfigMap", "map", ""),
		v1alpha1.Chart{Name: "db", Chart: "pg", Repo: "https://a.example", Version: "1.2", Namespace: "data", ValuesFiles: []string{"/a", "/b"}, Values: "size: 2\n"},
		v1alpha1.Chart{Name: "web", Chart: "/charts/web", Namespace: "default"})
	const want = `upgrade --install --create-namespace --wait --wait-for-jobs --timeout=T --repo=https://a.example --version=1.2 --values=/a --values=/b --values=- --namespace=data -- db pg
size: 2
-rw------- the kubeconfig
upgrade --install --create-namespace --wait --wait-for-jobs --timeout=T --namespace=default -- web /charts/web
-rw------- the kubeconfig
`
	if got := regexp.MustCompile(`timeout=\w+`).ReplaceAllString(log(), "timeout=T"); got != want || err != nil {
		t.Errorf("got:\n%s\nwant:\n%s\nerr = %v", got, want, err)
	}
	if left, _ := filepath.Glob(filepath.Join(temp, "kluster-*")); len(left) > 0 {
		t.Errorf("temporary files remain: %q", left)
	}
}

func TestFailedChartIsExplainedAndStopsTheManifests(t *testing.T) {
	web := doc("apps/v1", "Deployment", "web", "")
	fakeHelm(t, `case "$1 $2" in upgrade*) echo "Error: timed out" >&2; exit 1;; "get manifest") echo '`+web+`';; esac`)
	c := newCluster(t)
	objects, err := parseObjects([]byte(strings.Replace(web, "name: web", "name: web, namespace: default", 1)), "")
	if err != nil {
		t.Fatal(err)
	}
	objects[0].content.SetUID("web")
	if err := c.api.Tracker().Add(objects[0].content); err != nil {
		t.Fatal("cannot add the Deployment: ", err)
	}
	err = c.prepare(t, doc("v1", "ConfigMap", "map", "")+doc("v1", "Namespace", "ns", ""), v1alpha1.Chart{Name: "shop", Chart: "/shop", Namespace: "default"})
	for _, want := range []string{"installing chart shop: helm: Error: timed out", "Deployment default/web (from chart shop) is not ready", "event of web"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if !slices.Equal(c.applied, []string{"ns"}) {
		t.Errorf("applied %q, want only the Namespace", c.applied)
	}
}

func TestStepsRunInOrder(t *testing.T) {
	log := fakeHelm(t, `[ "$1" != upgrade ] || echo "$* in $PWD" >>"$LOG"`)
	dir := tree(t, map[string]string{"secret.yaml": doc("v1", "Secret", "secret", ""), "last.yaml": doc("v1", "ConfigMap", "last", "")})
	t.Chdir(dir)
	c := newCluster(t)
	var order []string
	c.reject = func(name string) string {
		order = append(order, fmt.Sprintf("%s after %d charts", name, strings.Count(log(), "\n")))
		return ""
	}
	err := c.run(t, v1alpha1.Prepare{
		Manifests: []string{filepath.Join(dir, "last.yaml")},
		Steps: []v1alpha1.PrepareStep{
			{Manifest: filepath.Join(dir, "secret.yaml")},
			{Chart: &v1alpha1.Chart{Name: "web", Chart: "/web", Namespace: "a", Wait: new(false), Args: []string{"--set-file", "k=./file"}}},
		},
	})
	if want := []string{"secret after 0 charts", "last after 1 charts"}; err != nil || !slices.Equal(order, want) {
		t.Errorf("got %q, %v", order, err)
	}
	want := "upgrade --install --create-namespace --timeout=T --set-file k=./file --namespace=a -- web /web in " + dir + "\n"
	if got := regexp.MustCompile(`timeout=\w+`).ReplaceAllString(log(), "timeout=T"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCustomResourcesOfAChartAreAwaited(t *testing.T) {
	database := doc("a.example/v1", "Database", "db, namespace: default", conditionOf("Stalled", "True"))
	fakeHelm(t, `[ "$1 $2" != "get manifest" ] || echo '`+database+`'`)
	for waits, want := range map[bool]string{true: "Database default/db (from chart web) failed", false: "<nil>"} {
		c := newCluster(t)
		objects, err := parseObjects([]byte(database), "")
		if err != nil || c.api.Tracker().Add(objects[0].content) != nil {
			t.Fatal("cannot add the Database: ", err)
		}
		err = c.run(t, v1alpha1.Prepare{Charts: []v1alpha1.Chart{{Name: "web", Chart: "/web", Namespace: "default", Wait: &waits}}})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("wait %t: got %v, want %q", waits, err, want)
		}
	}
}

func TestOnlyALoopbackRegistryWithoutTLSGetsPlainHTTP(t *testing.T) {
	plain, secure := httptest.NewServer(http.NotFoundHandler()), httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	secure.StartTLS()
	defer plain.Close()
	defer secure.Close()
	for chart, want := range map[string]bool{
		"oci://" + plain.Listener.Addr().String() + "/web":                          true,
		strings.Replace(plain.URL, "http://127.0.0.1", "oci://localhost", 1) + "/a": true,
		"oci://" + secure.Listener.Addr().String() + "/web":                         false,
		plain.URL + "/web.tgz": false,
	} {
		if got := isPlainLoopbackRegistry(t.Context(), chart); got != want {
			t.Errorf("%s: got %t", chart, got)
		}
	}
}

func TestRehearse(t *testing.T) {
	fakeHelm(t, `for chart; do :; done; [ ! -f "$chart/error" ] || { cat "$chart/error" >&2; exit 1; }`)
	dir := tree(t, map[string]string{
		"good/Chart.yaml": "", "tab.yaml": "a:\n\tb: 1",
		"broken/error": "execution error at (x): required",
		"lookup/error": "execution error at (x): no licence", "lookup/templates/x.yaml": `{{ lookup "v1" "Secret" "" "licence" }}`,
	})
	for _, test := range []struct {
		chart         v1alpha1.Chart
		wantErr, note string
	}{
		{v1alpha1.Chart{Chart: dir + "/good"}, "", ""},
		{v1alpha1.Chart{Chart: dir + "/broken"}, "required", ""},
		{v1alpha1.Chart{Chart: dir + "/lookup"}, "", "it reads from the cluster"},
		{v1alpha1.Chart{Chart: "repo/web"}, "", "it would have to be downloaded"},
		{v1alpha1.Chart{Chart: "repo/web", ValuesFiles: []string{dir + "/tab.yaml"}}, "tab.yaml", ""},
	} {
		notes, err := rehearse(t, v1alpha1.Prepare{Charts: []v1alpha1.Chart{test.chart}})
		if (err == nil) != (test.wantErr == "") || !strings.Contains(fmt.Sprint(err), test.wantErr) || (notes == "") != (test.note == "") || !strings.Contains(notes, test.note) {
			t.Errorf("%s: got %v, and the notes %q", test.chart.Chart, err, notes)
		}
	}
}

func rehearse(t *testing.T, spec v1alpha1.Prepare) (notes string, err error) {
	t.Helper()
	job, err := NewJob(t.Context(), clustertest.Env(t, clustertest.Engine(t)), spec)
	if err != nil {
		t.Fatal(err)
	}
	unchecked, err := job.Rehearse(t.Context(), "v1.37.0")
	return strings.Join(unchecked, "\n"), err
}

func TestAChartWhoseObjectsAreUnknownFails(t *testing.T) {
	fakeHelm(t, `[ "$1 $2" != "get manifest" ] || { echo no such release >&2; exit 1; }`)
	err := newCluster(t).run(t, v1alpha1.Prepare{Charts: []v1alpha1.Chart{{Name: "web", Chart: "/web", Namespace: "default"}}})
	if !strings.Contains(fmt.Sprint(err), "listing the objects of chart web") {
		t.Errorf("got %v", err)
	}
}
