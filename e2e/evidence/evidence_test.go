package evidence

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
)

// fakeAPI maps request paths to response bodies. A body that starts with "{" is served as JSON, and
// any other body as text.
type fakeAPI map[string]string

func (a fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.URL.Path
	if r.URL.Query().Get("previous") == "true" {
		key += "?previous"
	}
	if since := r.URL.Query().Get("sinceTime"); since != "" {
		key += "?since=" + since
	}
	answer, ok := a[key]
	switch {
	case !ok:
		http.NotFound(w, r)
	case strings.HasPrefix(answer, "{"):
		w.Header().Set("Content-Type", "application/json")
	}
	_, _ = io.WriteString(w, answer)
}

const jwt = "eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJzeXN0ZW0ifQ.c2lnbmF0dXJl"

// pod returns a pod whose container has restarted once.
func pod(namespace string) string {
	return fmt.Sprintf(`{"kind":"Pod","apiVersion":"v1","metadata":{"namespace":%q,"name":"p","uid":"u-%[1]s"},"spec":{"nodeName":"n"},
		"status":{"containerStatuses":[{"name":"c","containerID":"2","restartCount":1,"lastState":{"terminated":{}}},{"name":"waits"}]}}`, namespace)
}

// broken returns a fake cluster with an operator, and with the namespaces of three specs.
func broken() fakeAPI {
	const since = "?since=2026-01-02T03:04:05Z"
	api := fakeAPI{
		"/api":  `{"items":[{"metadata":{"name":""},"versions":[{"version":"v1","resources":[{"resource":"pods","verbs":["list"]}]}]}]}`,
		"/apis": `{"items":[]}`,
		"/api/v1/namespaces": `{"items":[{"metadata":{"name":"operator"}},
			{"metadata":{"name":"pods-1","labels":{"e2e-run":"run"},"creationTimestamp":"2026-01-02T03:04:06Z"}},
			{"metadata":{"name":"beside","labels":{"e2e-run":"other"},"creationTimestamp":"2026-01-02T03:04:06Z"}},
			{"metadata":{"name":"earlier","labels":{"e2e-run":"run"},"creationTimestamp":"2026-01-02T03:03:00Z","deletionTimestamp":"2026-01-02T03:04:00Z"}}]}`,
		"/api/v1/nodes":   `{"items":[]}`,
		"/api/v1/secrets": `{"items":[]}`,
		"/api/v1/events":  `{"items":[{"metadata":{"namespace":"beside"},"type":"Warning","reason":"OfAnotherSpec","lastTimestamp":"2026-01-02T03:04:07Z"}]}`,
		"/api/v1/pods":    `{"kind":"PodList","apiVersion":"v1","items":[` + pod("operator") + "," + pod("pods-1") + "," + pod("beside") + `]}`,
	}
	for _, namespace := range []string{"operator", "pods-1", "beside"} {
		log := "/api/v1/namespaces/" + namespace + "/pods/p/log"
		api[log+since] = "2026-01-02T03:04:08Z hello " + jwt + "\n"
		api[log+"?previous"+since] = "2026-01-02T03:04:07Z panic: in " + namespace + "\n"
	}
	return api
}

var (
	began  = time.Date(2026, 1, 2, 3, 4, 5, 600e6, time.UTC)
	failed = event.Event{
		Time: began.Add(7 * time.Second), Kind: event.Failing, Proc: 2, RunID: "run", Location: "pods.go:12",
		Spec: "[sig-node] Pods should 'run' [Conformance]", Message: "timed out\n",
	}
)

// collector returns a Collector for a fake API, with its own report directory.
func collector(t *testing.T, api http.Handler, change ...func(*Options)) *Collector {
	t.Helper()
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	o := Options{
		Config: &rest.Config{Host: server.URL}, Dir: t.TempDir(), Cluster: "c",
		Again: func(spec string) []string { return []string{"echo", "--focus", spec + "$"} },
	}
	for _, f := range change {
		f(&o)
	}
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// collected runs Collect and returns the collected files and their directory.
func collected(t *testing.T, c *Collector, e event.Event, start time.Time) (map[string]string, string) {
	t.Helper()
	dir, err := c.Collect(t.Context(), e, start)
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(c.Dir, dir)
	found := map[string]string{}
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			data, rerr := os.ReadFile(filepath.Join(root, name))
			found[name], err = string(data), rerr
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found, dir
}

func TestCollect(t *testing.T) {
	c := collector(t, broken())
	got, dir := collected(t, c, failed, began)
	if want := "evidence/sig-node-pods-should-run-conformance-"; !strings.HasPrefix(dir, want) {
		t.Errorf("folder %s", dir)
	}
	want := []string{
		"again.sh", "api/pods.yaml", "index.html",
		"nodes/n/pods/operator_p_u-operator/c/0.log", "nodes/n/pods/operator_p_u-operator/c/1.log",
		"nodes/n/pods/pods-1_p_u-pods-1/c/0.log", "nodes/n/pods/pods-1_p_u-pods-1/c/1.log",
		"summary.json", "summary.txt", "timeline.txt",
	}
	if diff := cmp.Diff(want, slices.Sorted(maps.Keys(got))); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	for name, parts := range map[string][]string{
		"summary.txt": {
			`spec:       [sig-node] Pods should 'run' [Conformance]
started:    2026-01-02 03:04:05.600
failed:     2026-01-02 03:04:12.600
at:         pods.go:12
process:    2
namespaces: pods-1

timed out
`, "container operator/p/c logged a panic", "only the API server is accessible",
		},
		"index.html": {"pods.go:12", "logged a panic"},
		"nodes/n/pods/operator_p_u-operator/c/1.log": {"hello (token)"},
	} {
		for _, part := range parts {
			if !strings.Contains(got[name], part) || strings.Contains(got[name], "beside") {
				t.Errorf("%s lacks %q, or mentions another spec:\n%s", name, part, got[name])
			}
		}
	}
	// Each attempt gets its own directory.
	if _, again := collected(t, c, failed, began); again != dir+"-2" {
		t.Errorf("the second folder is %s, the first %s", again, dir)
	}
}

// TestAgain checks that the rerun script passes any spec name through the shell unchanged.
func TestAgain(t *testing.T) {
	c := collector(t, broken())
	for _, spec := range []string{failed.Spec, "a\nrm -rf /\n`b` $c \\ \"", ""} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", c.again(spec)).Output()
		if want := "--focus " + spec + "$\n"; err != nil || string(out) != want {
			t.Errorf("%q: %q, %v", spec, out, err)
		}
	}
}

func TestNamespacesOfASpec(t *testing.T) {
	c := collector(t, broken())
	for name, test := range map[string]struct {
		event event.Event
		start time.Time
		want  []string
	}{
		"named by the spec":  {event.Event{Namespaces: []string{"beside"}}, began, []string{"beside", "operator"}},
		"created since then": {failed, began, []string{"pods-1", "operator"}},
		"an unknown start":   {failed, time.Time{}, []string{"pods-1", "operator"}},
		"a user's suite":     {event.Event{}, began, nil},
	} {
		if _, got := c.namespaces(t.Context(), test.event, test.start); !slices.Equal(got, test.want) {
			t.Errorf("%s: exported %q, want %q", name, got, test.want)
		}
	}
}

// The failure is described even if neither the API server nor the nodes respond.
func TestNothingResponds(t *testing.T) {
	c := collector(t, fakeAPI{}, func(o *Options) {
		o.AddNodes = func(context.Context, *logdump.Options) error { return errors.New("no engine") }
	})
	got, _ := collected(t, c, failed, began)
	for _, want := range []string{"pods.go:12", "the nodes were not found: no engine", "the API server is unavailable"} {
		if !strings.Contains(got["summary.txt"], want) || got["again.sh"] == "" {
			t.Errorf("no %q or no script:\n%s", want, got["summary.txt"])
		}
	}
}

// Collect stops when its context is done, and reports that it stopped.
func TestEndsWithItsContext(t *testing.T) {
	hangs := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	c := collector(t, hangs)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	dir, err := c.Collect(ctx, failed, began)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(c.Dir, dir, "summary.txt"))
	if err != nil || !strings.Contains(string(text), "API objects: context deadline exceeded") {
		t.Errorf("%v, summary:\n%s", err, text)
	}
}

func TestUnwritableDirectory(t *testing.T) {
	c := collector(t, broken())
	if err := os.WriteFile(filepath.Join(c.Dir, "evidence"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if dir, err := c.Collect(t.Context(), failed, began); err == nil || dir != "" || !strings.Contains(err.Error(), "creating evidence directory") {
		t.Errorf("%q, %v", dir, err)
	}
}

// Collect handles concurrent failures from several suite processes.
func TestAtOnce(t *testing.T) {
	c := collector(t, broken())
	var mu sync.Mutex
	dirs := map[string]bool{}
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			dir, err := c.Collect(t.Context(), failed, began)
			if err != nil {
				t.Error(err)
			}
			mu.Lock()
			defer mu.Unlock()
			dirs[dir] = true
		})
	}
	group.Wait()
	if len(dirs) != 8 {
		t.Errorf("folders: %v", dirs)
	}
}

func FuzzFolderName(f *testing.F) {
	for _, spec := range []string{failed.Spec, "", "../../etc", strings.Repeat("ä/", 300), "a\x00b\n"} {
		f.Add(spec)
	}
	f.Fuzz(func(t *testing.T, spec string) {
		name := dirName(spec)
		if name == "" || len(name) > 80 || path.Base(name) != name || !fs.ValidPath(name) || strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" || name[0] == '-' {
			t.Errorf("%q makes %q", spec, name)
		}
	})
}
