package kubeconfig

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

func TestRemoveRenamedContext(t *testing.T) {
	marked := entry
	marked.Creation = "mine"
	for _, tc := range []struct {
		name, deleted, wantCurrent string
		wantContexts, wantDangling []string
	}{
		{name: "of the deleted cluster", deleted: "mine", wantContexts: []string{"by-hand"}, wantDangling: []string{"by-hand"}},
		{name: "of another cluster with that name", deleted: "other", wantCurrent: "hub", wantContexts: []string{"by-hand", "hub"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			file := renamedIn(t, marked)
			if _, err := Remove(t.Context(), file, marked.Name, []string{tc.deleted}); err != nil {
				t.Fatal(err)
			}
			got, err := clientcmd.LoadFromFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if contexts := slices.Sorted(maps.Keys(got.Contexts)); !slices.Equal(contexts, tc.wantContexts) || got.CurrentContext != tc.wantCurrent {
				t.Errorf("got contexts %v with current %q, want %v with %q", contexts, got.CurrentContext, tc.wantContexts, tc.wantCurrent)
			}
			if dangling := Dangling([]string{file}, []string{marked.Name}); !slices.Equal(dangling, tc.wantDangling) {
				t.Errorf("got dangling contexts %v, want %v", dangling, tc.wantDangling)
			}
		})
	}
}

// renamedIn writes a kubeconfig as kubectl leaves it after rename-context and set-context.
func renamedIn(t *testing.T, e Entry) string {
	t.Helper()
	text, err := Render(e)
	if err != nil {
		t.Fatal(err)
	}
	conf, err := clientcmd.Load(text)
	if err != nil {
		t.Fatal(err)
	}
	conf.Contexts = map[string]*api.Context{"hub": conf.Contexts[e.Name], "by-hand": {Cluster: e.Name, AuthInfo: e.Name}}
	conf.CurrentContext = "hub"

	file := filepath.Join(t.TempDir(), "config")
	if err := clientcmd.WriteToFile(*conf, file); err != nil {
		t.Fatal(err)
	}
	return file
}
