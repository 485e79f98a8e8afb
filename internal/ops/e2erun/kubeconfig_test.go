package e2erun

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// kubeconfigList writes a file for each context, which is that file's current one, and returns them as a list.
func kubeconfigList(t *testing.T, contexts ...string) string {
	t.Helper()
	var files []string
	for _, name := range contexts {
		file := filepath.Join(t.TempDir(), name)
		text := fmt.Sprintf(`apiVersion: v1
kind: Config
clusters: [{name: %[1]s, cluster: {server: "https://%[1]s.test"}}]
users: [{name: %[1]s, user: {token: token-of-%[1]s}}]
contexts: [{name: %[1]s, context: {cluster: %[1]s, user: %[1]s}}]
current-context: %[1]s
`, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return strings.Join(files, string(filepath.ListSeparator))
}

func TestTheSpecsGetOneContextOfAKubeconfig(t *testing.T) {
	list := kubeconfigList(t, "production", "staging")
	for _, test := range []struct {
		name   string
		target Target
		want   string
	}{
		{name: "the first file's current context", target: Target{Kubeconfig: list}, want: "production"},
		{name: "a context of another file", target: Target{Kubeconfig: list, Context: "staging"}, want: "staging"},
		{name: "a list with a missing file", target: Target{Kubeconfig: "missing" + string(filepath.ListSeparator) + list}, want: "production"},
	} {
		t.Run(test.name, func(t *testing.T) {
			cleanups := &cleanups{}
			defer cleanups.run()

			got, err := externalTarget(test.target, cleanups)
			if err != nil {
				t.Fatal(err)
			}
			if want := "https://" + test.want + ".test"; got.config.Host != want || got.config.BearerToken != "token-of-"+test.want {
				t.Errorf("got the server %s and the token %s, want those of %s", got.config.Host, got.config.BearerToken, test.want)
			}
			file, err := clientcmd.LoadFromFile(got.kubeconfig)
			if err != nil {
				t.Fatal(err)
			}
			if file.CurrentContext != test.want || len(file.Clusters) != 1 || len(file.AuthInfos) != 1 {
				t.Errorf("the specs get %+v, want only %s", file, test.want)
			}
		})
	}
}

func TestAKubeconfigWithoutTheContextIsRefused(t *testing.T) {
	for _, test := range []struct {
		name                string
		target              Target
		wantError, wantHint string
	}{
		{
			name: "an unknown context", target: Target{Kubeconfig: kubeconfigList(t, "a", "b"), Context: "c"},
			wantError: `context "c" does not exist`, wantHint: "one of: a, b",
		},
		{name: "a missing file", target: Target{Kubeconfig: "missing"}, wantError: "missing: no such file", wantHint: "remove --kubeconfig"},
		{name: "not a kubeconfig", target: Target{Kubeconfig: "kubeconfig.go"}, wantError: "kubeconfig.go", wantHint: "a valid kubeconfig"},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := externalTarget(test.target, &cleanups{})

			if failure.Code(err) != failure.CodeUsage || !strings.Contains(fmt.Sprint(err), test.wantError) {
				t.Errorf("got error %v, want a usage error with %q", err, test.wantError)
			}
			if hints := strings.Join(failure.Hints(err), "; "); !strings.Contains(hints, test.wantHint) {
				t.Errorf("got the hints %q, want %q", hints, test.wantHint)
			}
		})
	}
}
