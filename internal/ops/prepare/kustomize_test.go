package prepare

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync/atomic"
	"testing"
)

const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: a\n"

func TestKustomizationFollowsLinks(t *testing.T) {
	dir := tree(t, map[string]string{
		"shared/common/kustomization.yaml": "resources: [a.yaml]", "shared/common/a.yaml": configMap,
		"shared/base/kustomization.yaml":  "resources: [../common]",
		"project/test/kustomization.yaml": "resources: [../base]\nnamespace: shop",
	})
	if err := os.Symlink("../shared/base", dir+"/project/base"); err != nil {
		t.Fatal(err)
	}

	m, err := readManifest(t.Context(), dir+"/project/test/kustomization.yaml")

	want := "[ConfigMap shop/a (from " + dir + "/project/test)]"
	if got := fmt.Sprint(m.objects); err != nil || got != want {
		t.Errorf("got %s and %v, want %s", got, err, want)
	}
}

func TestALeaseFetchesRemoteResourcesOnlyAfterAChange(t *testing.T) {
	var fetches atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fetches.Add(1)
		fmt.Fprint(w, configMap)
	}))
	defer server.Close()
	kustomization := "resources: [" + server.URL + "/a.yaml]\n"
	dir := tree(t, map[string]string{"kustomization.yaml": kustomization, "patch.yaml": configMap})
	cacheDir := t.TempDir()
	check := func(wantFetches int32, want ...string) {
		t.Helper()
		got, err := kustomizationFiles(t.Context(), cacheDir, dir)
		if err != nil || !slices.Equal(got, want) || fetches.Load() != wantFetches {
			t.Errorf("got %q and %v after %d fetches, want %q after %d", got, err, fetches.Load(), want, wantFetches)
		}
	}

	check(1, dir+"/kustomization.yaml")
	check(1, dir+"/kustomization.yaml")

	if err := os.WriteFile(dir+"/kustomization.yaml", []byte(kustomization+"patches: [{path: patch.yaml}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	check(2, dir+"/kustomization.yaml", dir+"/patch.yaml")
}

func TestALeaseNoticesThatALinkHasAnotherTarget(t *testing.T) {
	dir := tree(t, map[string]string{
		"app/kustomization.yaml": "resources: [../current]",
		"v1/kustomization.yaml":  "resources: [a.yaml]", "v1/a.yaml": configMap,
		"v2/kustomization.yaml": "resources: [a.yaml]", "v2/a.yaml": configMap,
	})
	cacheDir := t.TempDir()

	for _, version := range []string{"v1", "v2"} {
		os.Remove(dir + "/current")
		if err := os.Symlink(version, dir+"/current"); err != nil {
			t.Fatal(err)
		}

		got, err := kustomizationFiles(t.Context(), cacheDir, dir+"/app")

		if want := dir + "/" + version + "/a.yaml"; err != nil || !slices.Contains(got, want) {
			t.Errorf("got %q and %v, want %s among them", got, err, want)
		}
	}
}
