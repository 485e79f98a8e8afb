package e2erun

import (
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

func TestOnlyTheSuitesNamespacesAreDeleted(t *testing.T) {
	existing := map[string]string{"pods-1": `{"metadata": {"labels": {"e2e-run": "a"}}}`, "kube-system": `{}`}
	var deleted []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := path.Base(r.URL.Path)
		if existing[name] == "" {
			http.NotFound(w, r)
			return
		}
		if r.Method == http.MethodDelete {
			deleted = append(deleted, name)
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(existing[name]))
	}))
	defer server.Close()
	client := kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL})
	err := deleteSpecNamespaces(t.Context(), client.CoreV1().Namespaces(), []string{"kube-system", "gone", "pods-1"})
	if err != nil || !slices.Equal(deleted, []string{"pods-1"}) {
		t.Errorf("deleted %q, %v", deleted, err)
	}
}
