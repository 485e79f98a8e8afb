package kindcmd

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/create"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/internal/logs"
	"github.com/kluster-project/kluster/internal/logs/logdump"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/providertest"
)

const nodeImage = "kluster/node:test"

// unavailable is a version that cannot be downloaded.
const unavailable = "v1.36.2"

// fakeClusters makes machines that do nothing, in a fake engine.
type fakeClusters struct {
	*cluster.Env
	t        *testing.T
	p        *providertest.Provider
	created  create.Options
	loaded   []string
	built    nodeimage.Spec
	programs map[string]string // those that were built of, by name
}

func (f *fakeClusters) Sweep(context.Context) error { return nil }

func (f *fakeClusters) Create(ctx context.Context, opt create.Options) (*cluster.Summary, error) {
	f.created = opt
	if nodes, _ := f.p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: opt.Config.Name}); len(nodes) > 0 {
		return nil, &cluster.ExistsError{Name: opt.Config.Name, Why: "exists"}
	}
	f.make(opt.Config)
	return &cluster.Summary{Name: opt.Config.Name}, nil
}

func (f *fakeClusters) make(cfg *clusterconfig.Cluster) {
	f.t.Helper()
	label, err := cluster.Facts{Naming: cfg.Naming, Kubernetes: cfg.KubernetesVersion}.Label()
	if err != nil {
		f.t.Fatal(err)
	}
	for _, n := range cfg.Nodes {
		labels := map[string]string{nodespec.LabelCluster: cfg.Name, nodespec.LabelSpec: label, nodespec.LabelCreation: "id"}
		for k, v := range cfg.Naming.Labels(cfg.Name, n.Role) {
			labels[k] = v
		}
		if _, err := f.p.CreateNode(f.t.Context(), provider.NodeSpec{Name: n.Name, Image: nodeImage, Labels: labels}); err != nil {
			f.t.Fatal(err)
		}
	}
}

func (f *fakeClusters) Delete(ctx context.Context, name, _ string) (bool, error) {
	return true, f.p.Remove(ctx, provider.Selector{nodespec.LabelCluster: name})
}

func (f *fakeClusters) Kubeconfig(ctx context.Context, name string, internal bool) ([]byte, error) {
	nodes, err := f.p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: name})
	if err != nil || len(nodes) == 0 {
		return nil, &cluster.NotFoundError{Kind: "cluster", Name: name}
	}
	server := "https://127.0.0.1:40000"
	if internal {
		server = "https://" + name + "-control-plane:6443"
	}
	return kubeconfig.Render(kubeconfig.Entry{Name: naming.Kind.Context(name), Server: server})
}

func (f *fakeClusters) Load(_ context.Context, opt load.Options) error {
	f.loaded = append(f.loaded, opt.Images...)
	if opt.Archive != "" {
		text, err := os.ReadFile(opt.Archive)
		f.loaded = append(f.loaded, string(text))
		return err
	}
	return nil
}

func (f *fakeClusters) BuildImage(_ context.Context, spec nodeimage.Spec) (nodeimages.Info, error) {
	if spec.Kubernetes == unavailable {
		return nodeimages.Info{}, download.ErrUnavailable
	}
	f.built, f.programs = spec, map[string]string{}
	for name, file := range spec.Overrides {
		text, err := os.ReadFile(file)
		if err != nil {
			return nodeimages.Info{}, err
		}
		f.programs[name] = string(text)
	}
	return nodeimages.Info{Ref: nodeImage}, nil
}

func (f *fakeClusters) ExportLogs(_ context.Context, opt logs.ExportOptions) (*logdump.Summary, error) {
	node, balancer := opt.Cluster+"-control-plane", naming.Kind.LoadBalancer(opt.Cluster)
	for _, file := range []string{
		node + "/engine.json", node + "/console.log", node + "/runtime.log", node + "/images.txt", node + "/kubelet.log", node + "/journal.log",
		node + "/pods/a_b_c/d/0.log", balancer + "/engine.json", balancer + "/console.log",
	} {
		path := filepath.Join(opt.Dir, "nodes", file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return nil, err
		}
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			return nil, err
		}
	}
	return &logdump.Summary{}, nil
}

// kind is the command on a fake engine.
type kind struct {
	t        *testing.T
	clusters *fakeClusters
	env      map[string]string
	in       string
}

func newKind(t *testing.T) *kind {
	t.Helper()
	p := providertest.New()
	img, err := providertest.Image([]byte("node"), map[string]string{nodespec.LabelManifest: "{}"})
	if err != nil {
		t.Fatal(err)
	}
	for _, ref := range []string{nodeImage, "kindest/node:mine", "app:1"} {
		if err := p.LoadImage(t.Context(), ref, img, nil); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("KUBECONFIG", filepath.Join(t.TempDir(), "config"))
	return &kind{t: t, clusters: &fakeClusters{t: t, p: p}, env: map[string]string{"KUBECONFIG": os.Getenv("KUBECONFIG")}}
}

// run runs a command line and gives its exit code and what it printed.
func (k *kind) run(args ...string) (code int, out, talk string) {
	k.t.Helper()
	var stdout, stderr bytes.Buffer
	code = Main(k.t.Context(), args, command.Streams{In: strings.NewReader(k.in), Out: &stdout, Err: &stderr}, command.Deps{
		Connect:  func(context.Context) (provider.Provider, error) { return k.clusters.p, nil },
		Clusters: func(provider.Provider, status.Reporter) (*cluster.Env, error) { return k.clusters, nil },
		Config: func() (clusterconfig.Options, error) {
			return clusterconfig.Options{KubernetesVersions: []string{"v1.37.3", "v1.36.8"}, Runtimes: []string{"containerd"}}, nil
		},
		CacheDir:  func() (string, error) { return k.t.TempDir(), nil },
		LookupEnv: func(name string) (string, bool) { value, ok := k.env[name]; return value, ok },
	})
	return code, stdout.String(), stderr.String()
}

// has makes clusters of one node.
func (k *kind) has(names ...string) {
	k.t.Helper()
	for _, name := range names {
		k.clusters.make(&clusterconfig.Cluster{Name: name, Naming: naming.Kind, KubernetesVersion: "v1.37.3", Nodes: []clusterconfig.Node{
			{Name: name + "-control-plane", Role: nodespec.RoleControlPlane},
		}})
	}
}

// TestCommands has the rows of kind's contract: arguments, with the clusters "a" and "kind"
// there or none, and what comes of them.
func TestCommands(t *testing.T) {
	for _, test := range []struct {
		args, env  string
		none       bool
		code       int
		out, talks string // regular expressions of all that is printed
	}{
		{args: "", out: `(?s).*Available Commands.*`},
		{args: "get", code: 1, out: `(?s).*clusters.*`, talks: `ERROR: Subcommand is required\n`},
		{args: "frob", code: 1, talks: `ERROR: unknown command "frob" for "kind"\n`},
		{args: "create cluster", none: true, talks: `(?s).*Set kubectl context to "kind-kind"\n`},
		{args: "create cluster -n b --wait 0s -v 4", talks: `(?s).*Set kubectl context to "kind-b"\n`},
		{args: "create cluster --name=b --wait=60s --verbosity=0 --image=kindest/node:v1.36.1", talks: `Set kubectl context to "kind-b"\n`},
		{args: "create cluster", env: "KIND_CLUSTER_NAME=b", talks: `(?s).*Set kubectl context to "kind-b"\n`},
		{args: "create cluster b", code: 1, talks: `(?s)ERROR: .*`},
		{args: "create cluster", code: 1, talks: `ERROR: failed to create cluster: node\(s\) already exist for a cluster with the name "kind"\n`},
		{args: "create cluster -q", code: 1},
		{args: "-q create cluster --name b"},
		{args: "delete cluster", talks: `Deleting cluster "kind" \.\.\.\nDeleted nodes: \["kind-control-plane"\]\n`},
		{args: "delete cluster --name a", talks: `Deleting cluster "a" \.\.\.\nDeleted nodes: \["a-control-plane"\]\n`},
		{args: "delete cluster", env: "KIND_CLUSTER_NAME=a", talks: `Deleting cluster "a" \.\.\.\nDeleted nodes: \["a-control-plane"\]\n`},
		{args: "delete cluster", none: true, talks: `Deleting cluster "kind" \.\.\.\n`},
		{args: "delete clusters", code: 1, talks: `ERROR: no cluster names provided\n`},
		{args: "delete clusters a", talks: `Deleted clusters: \["a"\]\n`},
		{args: "delete clusters --all", talks: `Deleted clusters: \["a" "kind"\]\n`},
		{args: "delete clusters -A", none: true, talks: `Deleted clusters: \[\]\n`},
		{args: "get clusters", out: `a\nkind\n`},
		{args: "get clusters", none: true, talks: `No kind clusters found\.\n`},
		{args: "get nodes", out: `kind-control-plane\n`},
		{args: "get nodes -A", out: `(a|kind)-control-plane\n(a|kind)-control-plane\n`},
		{args: "get nodes --name b", talks: `No kind nodes found for cluster "b"\.\n`},
		{args: "get nodes -A", none: true, talks: `No kind nodes for any cluster\.\n`},
		{args: "get kubeconfig", out: `(?s).*server: https://127.0.0.1:40000.*name: kind-kind.*\n\n`},
		{args: "get kubeconfig --internal --name a", out: `(?s).*server: https://a-control-plane:6443.*`},
		{args: "get kubeconfig --name b", code: 1, talks: `ERROR: could not locate any control plane nodes for cluster named 'b'\. Use the --name option to select a different cluster\n`},
		{args: "export kubeconfig", talks: `Set kubectl context to "kind-kind"\n`},
		{args: "export kubeconfig --name b", code: 1, talks: `ERROR: could not locate .*\n`},
		{args: "export logs --name b", code: 1, talks: `ERROR: unknown cluster "b"\n`},
		{args: "--loglevel debug get clusters", out: `a\nkind\n`},
		{args: "load docker-image app:1"},
		{args: "load docker-image app:1 --nodes kind-control-plane"},
		{args: "load docker-image none:1", code: 1, talks: `ERROR: image: "none:1" not present locally\n`},
		{args: "load docker-image app:1 --name b", code: 1, talks: `ERROR: no nodes found for cluster "b"\n`},
		{args: "load docker-image app:1 --nodes x", code: 1, talks: `ERROR: unknown node: "x"\n`},
		{args: "load image-archive /none/such", code: 1, talks: `ERROR: .*/none/such.*\n`},
		{args: "build node-image v1.36.1", talks: `Image "kindest/node:latest" build completed\.\n`},
		{args: "build node-image " + unavailable, talks: `WARNING: using Kubernetes v1\.36\.8 instead of v1\.36\.2: not available from upstream\nImage .*\n`},
		{args: "build node-image v1.37.3 --image my/node:1 --base-image x --type release", talks: `Image "my/node:1" build completed\.\n`},
		{args: "build node-image v1.20.0", code: 1, talks: `(?s)ERROR: error building node image: Kubernetes v1\.20\.0 is not supported.*`},
		{args: "build node-image /none/such.tar.gz", code: 1, talks: `(?s)ERROR: error building node image: .*`},
		{args: "version", out: `kind v0\.32\.0 go\S+ \w+/\w+\n`},
		{args: "version -q", out: `0\.32\.0\n`},
		{args: "--version", out: `kind version 0\.32\.0\n`},
		{args: "--version", env: "KLUSTER_KIND_VERSION=0.29.0", out: `kind version 0\.29\.0\n`},
		{args: "completion bash", out: `(?s).*__start_kind.*`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_PROVIDER=docker", out: `a\nkind\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=overlayfs", out: `a\nkind\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=native", out: `a\nkind\n`, talks: `WARNING: KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=native is ignored.*\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_PROVIDER=podman", out: `a\nkind\n`, talks: `WARNING: KIND_EXPERIMENTAL_PROVIDER=podman is ignored.*\n`},
	} {
		t.Run(strings.TrimSpace(test.env+" "+test.args), func(t *testing.T) {
			k := newKind(t)
			if !test.none {
				k.has("a", "kind")
			}
			if name, value, ok := strings.Cut(test.env, "="); ok {
				k.env[name] = value
			}
			code, out, talk := k.run(strings.Fields(test.args)...)
			if code != test.code {
				t.Errorf("exit code %d, want %d", code, test.code)
			}
			for what, texts := range map[string][2]string{"stdout": {out, test.out}, "stderr": {talk, test.talks}} {
				if !regexp.MustCompile("^(?:" + texts[1] + ")$").MatchString(texts[0]) {
					t.Errorf("%s:\n%s\nwant: %s", what, texts[0], texts[1])
				}
			}
		})
	}
}

func TestCreateOptions(t *testing.T) {
	k := newKind(t)
	k.env["KIND_EXPERIMENTAL_DOCKER_NETWORK"] = "other"
	k.in = "apiVersion: kind.x-k8s.io/v1alpha4\nkind: Cluster\nname: of-the-file\nnodes: [{role: control-plane}, {role: worker}]\n"
	if code, _, talk := k.run("create", "cluster", "--config", "-", "--image", "kindest/node:mine", "--retain", "--wait", "1m"); code != 0 {
		t.Fatal(talk)
	}
	got := k.clusters.created
	if c := got.Config; c.Name != "of-the-file" || c.SharedNetwork != "other" || c.Image != "kindest/node:mine" || c.Nodes[1].Name != "of-the-file-worker" {
		t.Errorf("configuration %+v", c)
	}
	if !got.Retain || got.Patience.Minutes() != 1 || got.Wait < got.Patience {
		t.Errorf("options %+v", got)
	}
}

func TestLoads(t *testing.T) {
	k := newKind(t)
	k.has("kind")
	file := filepath.Join(t.TempDir(), "a.tar")
	if err := os.WriteFile(file, []byte("one"), 0o600); err != nil {
		t.Fatal(err)
	}
	k.in = "two"
	for _, args := range [][]string{{"load", "docker-image", "app:1"}, {"load", "image-archive", file, "-"}} {
		if code, _, talk := k.run(args...); code != 0 {
			t.Fatal(talk)
		}
	}
	if want := []string{"app:1", "one", "two"}; !slices.Equal(k.clusters.loaded, want) {
		t.Errorf("loaded %q, want %q", k.clusters.loaded, want)
	}
}

// TestLogs: the files of kind's layout, in a folder that has others.
func TestLogs(t *testing.T) {
	k := newKind(t)
	k.has("kind")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "mine.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time over the first
		if code, out, talk := k.run("export", "logs", dir); code != 0 || out != dir+"\n" {
			t.Fatal(out, talk)
		}
	}
	var got []string
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			got = append(got, strings.TrimPrefix(path, dir+"/"))
		}
		return err
	})
	want := []string{
		"docker-info.txt", "kind-control-plane/containerd.log", "kind-control-plane/images.log", "kind-control-plane/inspect.json",
		"kind-control-plane/journal.log", "kind-control-plane/kubelet.log", "kind-control-plane/kubernetes-version.txt",
		"kind-control-plane/pods/a_b_c/d/0.log", "kind-control-plane/serial.log", "kind-version.txt", "mine.txt",
	}
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v, files (-want +got):\n%s", err, diff)
	}
}

// TestForeignClusters: those of kind itself are listed and deleted, those with kluster's own
// names are not touched.
func TestForeignClusters(t *testing.T) {
	k := newKind(t)
	for name, labels := range map[string]map[string]string{
		"old-control-plane": naming.Kind.Labels("old", nodespec.RoleControlPlane),
		"own-lb":            {nodespec.LabelCluster: "own", nodespec.LabelSpec: "{}"},
	} {
		if _, err := k.clusters.p.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: nodeImage, Labels: labels}); err != nil {
			t.Fatal(err)
		}
	}
	if _, out, _ := k.run("get", "clusters"); out != "old\n" {
		t.Errorf("clusters: %q", out)
	}
	for _, name := range []string{"old", "own"} {
		if code, _, talk := k.run("delete", "cluster", "--name", name); code != 0 {
			t.Error(talk)
		}
	}
	left, err := k.clusters.p.Nodes(t.Context(), provider.Selector{})
	if err != nil || len(left) != 1 || left[0].Name != "own-lb" {
		t.Errorf("left: %+v, %v", left, err)
	}
}

// TestTarget: an entry goes into the first file of $KUBECONFIG that exists, else the last.
func TestTarget(t *testing.T) {
	k, dir := newKind(t), t.TempDir()
	there, first, last := filepath.Join(dir, "there"), filepath.Join(dir, "first"), filepath.Join(dir, "last")
	if err := os.WriteFile(there, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for list, want := range map[string]string{
		"": "", first: first, first + ":" + last: last, first + ":" + there + ":" + last: there,
	} {
		k.env["KUBECONFIG"] = list
		a := &app{App: command.NewApp(command.Streams{}, command.Deps{LookupEnv: func(name string) (string, bool) { return k.env[name], true }})}
		if got := a.target(""); got != want {
			t.Errorf("%s: %q, want %q", list, got, want)
		}
	}
}

func TestInstall(t *testing.T) {
	dir := t.TempDir()
	for range 2 { // the second time it is there
		if link, err := install([]string{dir}); err != nil || link != filepath.Join(dir, "kind") {
			t.Fatal(link, err)
		}
	}
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, "kind"), []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := install([]string{other}); err == nil {
		t.Error("it was replaced")
	}
}

// TestDeleteOfNoName: an empty name, of a variable that is not set, must not stand for all.
func TestDeleteOfNoName(t *testing.T) {
	k := newKind(t)
	k.has("a")
	if _, _, talk := k.run("delete", "clusters", ""); !strings.Contains(talk, "the name of a cluster is empty") {
		t.Errorf("said %q", talk)
	}
	if _, out, _ := k.run("get", "clusters"); out != "a\n" {
		t.Errorf("left: %q", out)
	}
}

// TestBuildOfACheckout: its image is found by the name that it was given.
func TestBuildOfACheckout(t *testing.T) {
	k, dir := newKind(t), t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "cmd", "kubeadm"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"build", "node-image", dir, "--image", "my/node:1"}, {"create", "cluster", "--image", "my/node:1"}} {
		if code, _, talk := k.run(args...); code != 0 {
			t.Fatal(talk)
		}
	}
	if k.clusters.built.Checkout != dir || k.clusters.created.Config.Image != "my/node:1" {
		t.Errorf("built of %q, created of %q", k.clusters.built.Checkout, k.clusters.created.Config.Image)
	}
}
