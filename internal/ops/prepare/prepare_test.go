package prepare

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// tree writes files to a new directory and returns its real path.
func tree(t *testing.T, files map[string]string) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func doc(apiVersion, kind, name, rest string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s}\n%s\n", apiVersion, kind, name, rest)
}

func conditionOf(kind, status string) string {
	return fmt.Sprintf("status: {conditions: [{type: %s, status: %q, reason: Because}]}", kind, status)
}

// fakeCluster is a provider whose kubectl stores objects as written, including their status.
type fakeCluster struct {
	provider.Provider
	api *dynamicfake.FakeDynamicClient
	// reject returns kubectl's error message for an object, or "" to accept it.
	reject  func(name string) string
	applied []string // for each call, the names that were sent
	// failedWaits is how often "kubectl wait" still fails. serverSideOnly limits reject to --server-side.
	failedWaits    int
	serverSideOnly bool
}

func newCluster(t *testing.T) *fakeCluster {
	t.Helper()
	return &fakeCluster{Provider: clustertest.Engine(t), api: dynamicfake.NewSimpleDynamicClient(runtime.NewScheme()), reject: func(string) string { return "" }}
}

func (c *fakeCluster) Exec(_ context.Context, _ string, cmd provider.Command) (failed error) {
	if slices.Contains(cmd.Args, "wait") {
		return c.wait(cmd)
	}
	mayReject := !c.serverSideOnly || slices.Contains(cmd.Args, "--server-side")
	text, _ := io.ReadAll(cmd.Stdin)
	objects, err := parseObjects(text, "stdin")
	if err != nil {
		return err
	}
	var names []string
	for _, o := range objects {
		names = append(names, o.content.GetName())
		if message := c.reject(o.content.GetName()); message != "" && mayReject {
			fmt.Fprintln(cmd.Stderr, message)
			failed = &provider.ExecError{Code: 1}
			continue
		}
		if awaited[o.groupKind()].namespaced || o.content.GetAPIVersion() == "a.example/v1" {
			o.content.SetNamespace("default")
		}
		o.content.SetUID(types.UID(o.content.GetName()))
		if err := c.api.Tracker().Add(o.content); err != nil {
			return err
		}
		fmt.Fprintf(cmd.Stdout, "%s/%s\n", strings.ToLower(o.groupKind()), o.content.GetName())
	}
	c.applied = append(c.applied, strings.Join(names, " "))
	return failed
}

func (c *fakeCluster) wait(cmd provider.Command) error {
	c.applied = append(c.applied, strings.Join(cmd.Args, " "))
	if c.failedWaits == 0 {
		return nil
	}
	c.failedWaits--
	fmt.Fprintln(cmd.Stderr, "not found")
	return &provider.ExecError{Code: 1}
}

// prepare applies a manifest and charts.
func (c *fakeCluster) prepare(t *testing.T, manifest string, charts ...v1alpha1.Chart) error {
	t.Helper()
	return c.run(t, v1alpha1.Prepare{Manifests: []string{tree(t, map[string]string{"m.yaml": manifest})}, Charts: charts})
}

// run prepares the cluster, which has one event for each of two objects, "web" and "other".
func (c *fakeCluster) run(t *testing.T, spec v1alpha1.Prepare) error {
	t.Helper()
	env := clustertest.Env(t, c)
	job, err := NewJob(t.Context(), env, spec)
	if err != nil {
		t.Fatal(err)
	}
	event := func(of string) *corev1.Event {
		return &corev1.Event{
			ObjectMeta: metav1.ObjectMeta{Name: of, Namespace: "default"}, InvolvedObject: corev1.ObjectReference{UID: types.UID(of)}, Message: "event of " + of,
		}
	}
	client := fake.NewClientset(event("web"), event("other"))
	client.Resources = []*metav1.APIResourceList{{GroupVersion: "a.example/v1", APIResources: []metav1.APIResource{
		{Kind: "Database", Name: "databases/status"},
		{Kind: "Database", Name: "databases", Namespaced: true},
		{Kind: "Job", Name: "jobs", Namespaced: true},
		{Kind: "Widget", Name: "widgets", Namespaced: true},
	}}}
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	return job.Run(ctx, Target{
		Nodes:  []cluster.Node{{Env: env, Node: provider.Node{Labels: map[string]string{nodespec.LabelRole: string(nodespec.RoleControlPlane)}}}},
		Client: client, Dynamic: c.api, Kubeconfig: []byte("the kubeconfig"),
	}, status.Discard)
}

func TestDefinitionsAreEstablishedFirst(t *testing.T) {
	for established, want := range map[string][]string{"True": {"crd ns", "widget map"}, "False": {"crd ns"}} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			err := c.prepare(t, doc("a.example/v1", "Widget", "widget", "")+doc("v1", "ConfigMap", "map", "")+
				doc("apiextensions.k8s.io/v1", "CustomResourceDefinition", "crd", conditionOf("Established", established))+doc("v1", "Namespace", "ns", ""))
			if !slices.Equal(c.applied, want) || (err == nil) != (established == "True") {
				t.Errorf("Established=%s: applied %q, want %q; err = %v", established, c.applied, want, err)
			}
		})
	}
}

func TestParseObjects(t *testing.T) {
	const pod = `{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}}`
	list := func(items string) string { return `{"apiVersion": "v1", "kind": "List", "items": ` + items + `}` }
	stream := doc("v1", "Pod", "a", "") + "---\n" + doc("v1", "Pod", "a", "")
	utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(stream)
	for name, text := range map[string]string{
		"CRLF":                   strings.ReplaceAll(stream, "\n", "\r\n"),
		"UTF-16":                 utf16,
		"JSON stream with a BOM": "\ufeff" + pod + "\n" + pod,
		"nested and empty lists": list("[" + pod + "," + list("["+pod+"]") + "," + list("null") + "]"),
		"output of kubectl get":  pod + strings.Replace(pod, `"a"`, `"a", "uid": "u", "resourceVersion": "1", "managedFields": [{}]`, 1),
	} {
		m, err := readManifest(t.Context(), tree(t, map[string]string{"a.yaml": text}))
		objects := m.objects
		if err != nil || len(objects) != 2 {
			t.Fatalf("%s: got %v, %v", name, objects, err)
		}
		if got := strings.TrimSpace(string(encode.JSON(objects[1].content.Object))); got != strings.ReplaceAll(pod, " ", "") {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestReadiness(t *testing.T) {
	for _, test := range []struct{ apiVersion, kind, rest, want string }{
		{"apps/v1", "Deployment", "status: {replicas: 1, updatedReplicas: 1, availableReplicas: 1}", ""},
		{"apps/v1", "Deployment", "status: {replicas: 1, updatedReplicas: 1}", "is not ready: availableReplicas 0 of 1"},
		{"apps/v1", "Deployment", "status: {replicas: 2, updatedReplicas: 1, availableReplicas: 1}", "is not ready: old replicas"},
		{"apps/v1", "StatefulSet", "", "is not ready"},
		{"apps/v1", "Deployment", "spec: {paused: true}", ""},
		{"apps/v1", "DaemonSet", "status: {desiredNumberScheduled: 1}", "is not ready"},
		{"batch/v1", "Job", conditionOf("Suspended", "True"), ""},
		{"batch/v1", "Job", conditionOf("Complete", "True"), ""},
		{"batch/v1", "Job", "", "is not ready: not complete"},
		{"batch/v1", "Job", conditionOf("Failed", "True"), "failed: Because"},
		{"a.example/v1", "Job", "", ""},
		{"v1", "Pod", "status: {phase: Succeeded}", ""},
		{"v1", "Pod", "status: {phase: Failed}", "failed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			err := newCluster(t).prepare(t, doc(test.apiVersion, test.kind, "web", test.rest))
			text := fmt.Sprint(err)
			explained := strings.HasPrefix(text, test.kind+" web") && strings.Contains(text, "m.yaml) "+test.want) && strings.Count(text, "event of") == 1
			if test.want == "" && err != nil || test.want != "" && !explained {
				t.Errorf("%+v: err = %v", test, err)
			}
		})
	}
}

func TestOnlyObjectsThatCameTooEarlyAreRetried(t *testing.T) {
	for _, test := range []struct {
		message string
		times   int
		ok      bool
	}{{"failed calling webhook", 3, true}, {"no matches for kind", 1000, false}, {"is invalid", 2, false}} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.reject = func(name string) string {
				if name == "widget" && len(c.applied) < test.times {
					return test.message
				}
				return ""
			}
			err := c.prepare(t, doc("v1", "ConfigMap", "map", "")+doc("a.example/v1", "Widget", "widget", ""))
			named := strings.HasPrefix(fmt.Sprint(err), "applying Widget widget") && strings.HasSuffix(fmt.Sprint(err), test.message)
			if (err == nil) != test.ok || !test.ok && !named {
				t.Errorf("%s: err = %v", test.message, err)
			}
		})
	}
}

func TestWhatOnlyServerSideApplyRejectsIsAppliedByTheClient(t *testing.T) {
	c := newCluster(t)
	c.serverSideOnly = true
	c.reject = func(name string) string { return map[string]string{"twice": "duplicate entries for key"}[name] }
	err := c.prepare(t, doc("v1", "ConfigMap", "map", "")+doc("v1", "ConfigMap", "twice", ""))
	if want := []string{"map twice", "twice"}; err != nil || !slices.Equal(c.applied, want) {
		t.Errorf("applied %q, %v", c.applied, err)
	}
}

func TestRefusals(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	env := clustertest.Env(t, clustertest.Engine(t))
	for want, files := range map[string]map[string]string{
		"contains no Kubernetes objects": {"notes.txt": "x", "empty.yaml": "# nothing\n---\n", "sub/a.yaml": doc("v1", "Pod", "a", "")},
		"a.yaml: document 1":             {"a.yaml": "a: [b"},
		"metadata.name are required":     {"values.yaml": "replicas: 2"},
		"base: no such file":             {"kustomization.yaml": "resources: [base]"},
		"unable to find one of":          {"kustomization.yaml": "resources: [base]", "base/a.yaml": ""},
		`unknown field "namspace"`:       {"kustomization.yaml": "namspace: a"},
		"aliases expand":                 {"kustomization.yaml": "a: &a " + strings.Repeat("x", 1<<20) + "\nb: [" + strings.Repeat("*a,", 200) + "]"},
	} {
		_, err := NewJob(t.Context(), env, v1alpha1.Prepare{Manifests: []string{tree(t, files)}})
		if !strings.Contains(fmt.Sprint(err), want) || failure.Code(err) != failure.CodeUsage {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	_, err := NewJob(t.Context(), env, v1alpha1.Prepare{Charts: []v1alpha1.Chart{{Name: "web", Chart: "repo/web"}}})
	if !strings.Contains(fmt.Sprint(err), "requires Helm") || failure.Code(err) != failure.CodeHost {
		t.Errorf("without Helm: %v", err)
	}
}

func TestInputsFollowKustomizations(t *testing.T) {
	dir := tree(t, map[string]string{
		"base/kustomization.yaml": "resources: [a.yaml]\nconfigMapGenerator: [{name: c, files: [key=conf/app.ini]}]",
		"dev/kustomization.yml":   "resources: [../base]\npatches: [{path: patch.yaml}]\ntransformers: [t.yaml]",
		"dev/t.yaml":              "{apiVersion: builtin, kind: PatchTransformer, metadata: {name: t}, path: t-patch.yaml}",
		"plain/list.json":         `{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}}]}`,
		"base/a.yaml":             configMap, "dev/patch.yaml": configMap, "dev/t-patch.yaml": configMap,
		"base/conf/app.ini": "", "base/unused.yaml": "", "plain/README.md": "",
	})
	in := func(names ...string) (paths []string) {
		for _, name := range names {
			paths = append(paths, filepath.Join(dir, name))
		}
		return paths
	}
	got, err := InputsOf(t.Context(), t.TempDir(), v1alpha1.Prepare{
		Images: append(in("app.tar"), "app:dev"), Manifests: in("dev", "plain"),
		Charts: []v1alpha1.Chart{{Chart: in("chart")[0]}, {Chart: "repo/web", ValuesFiles: in("values.yaml")}},
	})
	want := Inputs{Images: []string{"app:dev"}, Paths: in("app.tar", "base/a.yaml", "base/conf/app.ini", "base/kustomization.yaml", "chart",
		"dev/kustomization.yml", "dev/patch.yaml", "dev/t-patch.yaml", "dev/t.yaml", "plain/list.json", "values.yaml")}
	want.Manifests = map[string][]string{
		in("dev")[0]:   in("base/a.yaml", "base/conf/app.ini", "base/kustomization.yaml", "dev/kustomization.yml", "dev/patch.yaml", "dev/t-patch.yaml", "dev/t.yaml"),
		in("plain")[0]: in("plain/list.json"),
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
}
