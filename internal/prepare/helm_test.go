//go:build unix

package prepare

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/configs/v1alpha1"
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
	log := fakeHelm(t, `{ echo "$*"; cat; echo "$(ls -l "$KUBECONFIG" | cut -c1-10) $(cat "$KUBECONFIG")$HELM_KUBECONTEXT"; } >>"$LOG"`)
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
	objects[0].SetUID("web")
	if err := c.api.Tracker().Add(objects[0].Unstructured); err != nil {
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
