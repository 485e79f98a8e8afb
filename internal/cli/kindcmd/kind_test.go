package kindcmd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// unavailable is a Kubernetes version that cannot be downloaded.
const unavailable = "v1.36.2"

// kind is a test fixture that runs the kind command against an in-memory container engine.
type kind struct {
	t      *testing.T
	engine *clustertest.Lab
	env    map[string]string
	in     string
	built  string // the node image that was last requested
}

// builtRef matches the references of built node images and captures their Kubernetes version.
var builtRef = regexp.MustCompile(`^` + nodespec.ImageRepository + `:(v.+)-[0-9a-f]{12}$`)

func newKind(t *testing.T) *kind {
	t.Helper()
	k := &kind{t: t, engine: clustertest.NewLab(t)}
	k.env = map[string]string{"KUBECONFIG": k.engine.Config}
	t.Setenv("KUBECONFIG", k.engine.Config)
	img, err := providertest.Image([]byte("app"), nil)
	if err == nil {
		err = k.engine.Fake.LoadImage(t.Context(), "app:1", img, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	// Add node images when they are looked up, so that nothing is built.
	k.engine.Fake.Fail = func(op, ref string) error {
		if m := builtRef.FindStringSubmatch(ref); op == "Image" && m != nil && m[1] != unavailable && ref != k.built {
			k.built = ref
			clustertest.Hold(t, k.engine.Fake, ref, clustertest.Booted, clustertest.Manifest(m[1]))
		}
		return nil
	}
	bootstrap := k.engine.Fake.Handle
	k.engine.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if clustertest.AnswerQuery(n, cmd) {
			return 0
		}
		fmt.Fprintln(cmd.Stdout, "images\n{}") // the node has no images
		_, _ = io.Copy(io.Discard, cmd.Stdin)
		return bootstrap(ctx, n, cmd)
	}
	return k
}

// run runs a command line and returns its exit status and output.
func (k *kind) run(args ...string) (code int, stdout, stderr string) {
	k.t.Helper()
	var out, errOut bytes.Buffer
	code = Main(k.t.Context(), args, command.Streams{In: strings.NewReader(k.in), Out: &out, Err: &errOut}, command.Deps{
		Connect: func(context.Context, string) (provider.Provider, error) { return k.engine, nil },
		Env: func(p provider.Provider, r status.Reporter) (*cluster.Env, error) {
			env := k.engine.Env(k.t, p)
			env.Reporter = r
			env.LookupEnv = func(name string) (string, bool) {
				if name == download.OfflineVariable {
					return "1", true
				}
				return "", false
			}
			return env, nil
		},
		Config: func() (clusterconfig.Options, error) {
			return clusterconfig.Options{KubernetesVersions: []string{"v1.37.3", "v1.36.8"}, Runtimes: []string{"containerd"}}, nil
		},
		CacheDir:  func() (string, error) { return k.engine.Cache, nil },
		LookupEnv: func(name string) (string, bool) { value, ok := k.env[name]; return value, ok },
	})
	return code, out.String(), errOut.String()
}

// create creates single-node clusters.
func (k *kind) create(names ...string) {
	k.t.Helper()
	for _, name := range names {
		if code, _, stderr := k.run("create", "cluster", "--name", name); code != 0 {
			k.t.Fatal(stderr)
		}
	}
}

// progress matches the lines that report finished steps.
var progress = regexp.MustCompile(`(?m)^[✓✗] .*\n`)

// noCheckpoint matches the warning that create prints because the in-memory engine has no etcd.
const noCheckpoint = `warning: could not save checkpoint "created", which kluster reset and pools need: etcd on .* does not respond\n`

// TestCommands checks the exit statuses and output that scripts written for kind rely on. Each case
// starts with two clusters, "a" and "kind", unless its none field is true.
func TestCommands(t *testing.T) {
	for _, test := range []struct {
		args, env   string
		none        bool
		code        int
		out, stderr string // regular expressions for the whole output, without progress lines
	}{
		{args: "", out: `(?s).*Available Commands.*`},
		{args: "get", code: 1, out: `(?s).*clusters.*`, stderr: `ERROR: Subcommand is required\n`},
		{args: "frob", code: 1, stderr: `ERROR: unknown command "frob" for "kind"\n`},
		{args: "create cluster", none: true, stderr: `(?s).*Set kubectl context to "kind-kind"\n`},
		{args: "create cluster -n b --wait 0s -v 4", stderr: `(?s).*Set kubectl context to "kind-b"\n`},
		{args: "create cluster --name=b --wait=60s --verbosity=0 --image=kindest/node:v1.36.1", stderr: `using kluster's node image instead of kindest/node:v1.36.1, which is built for kind\n` + noCheckpoint + `Set kubectl context to "kind-b"\n`},
		{args: "create cluster", env: "KIND_CLUSTER_NAME=b", stderr: `(?s).*Set kubectl context to "kind-b"\n`},
		{args: "create cluster b", code: 1, stderr: `(?s)ERROR: .*`},
		{args: "create cluster", code: 1, stderr: `ERROR: failed to create cluster: node\(s\) already exist for a cluster with the name "kind"\n`},
		{args: "create cluster -q", code: 1},
		{args: "-q create cluster --name b"},
		{args: "delete cluster", stderr: `Deleting cluster "kind" \.\.\.\nDeleted nodes: \["kind-control-plane"\]\n`},
		{args: "delete cluster --name a", stderr: `Deleting cluster "a" \.\.\.\nDeleted nodes: \["a-control-plane"\]\n`},
		{args: "delete cluster", env: "KIND_CLUSTER_NAME=a", stderr: `Deleting cluster "a" \.\.\.\nDeleted nodes: \["a-control-plane"\]\n`},
		{args: "delete cluster", none: true, stderr: `Deleting cluster "kind" \.\.\.\n`},
		{args: "delete clusters", code: 1, stderr: `ERROR: no cluster names provided\n`},
		{args: "delete clusters a", stderr: `Deleted clusters: \["a"\]\n`},
		{args: "delete clusters --all", stderr: `Deleted clusters: \["a" "kind"\]\n`},
		{args: "delete clusters -A", none: true, stderr: `Deleted clusters: \[\]\n`},
		{args: "get clusters", out: `a\nkind\n`},
		{args: "get clusters", none: true, stderr: `No kind clusters found\.\n`},
		{args: "get nodes", out: `kind-control-plane\n`},
		{args: "get nodes -A", out: `(a|kind)-control-plane\n(a|kind)-control-plane\n`},
		{args: "get nodes --name b", stderr: `No kind nodes found for cluster "b"\.\n`},
		{args: "get nodes -A", none: true, stderr: `No kind nodes for any cluster\.\n`},
		{args: "get kubeconfig", out: `(?s).*server: https://127.0.0.1:\d+.*name: kind-kind.*\n\n`},
		{args: "get kubeconfig --internal --name a", out: `(?s).*server: https://a-control-plane:6443.*`},
		{args: "get kubeconfig --name b", code: 1, stderr: `ERROR: could not locate any control plane nodes for cluster named 'b'\. Use the --name option to select a different cluster\n`},
		{args: "export kubeconfig", stderr: `Set kubectl context to "kind-kind"\n`},
		{args: "export kubeconfig --name b", code: 1, stderr: `ERROR: could not locate .*\n`},
		{args: "export logs --name b", code: 1, stderr: `ERROR: unknown cluster "b"\n`},
		{args: "--loglevel debug get clusters", out: `a\nkind\n`},
		{args: "load docker-image app:1"},
		{args: "load docker-image app:1 --nodes kind-control-plane"},
		{args: "load docker-image none:1", code: 1, stderr: `ERROR: image: "none:1" not present locally\n`},
		{args: "load docker-image app:1 --name b", code: 1, stderr: `ERROR: no nodes found for cluster "b"\n`},
		{args: "load docker-image app:1 --nodes x", code: 1, stderr: `ERROR: unknown node: "x"\n`},
		{args: "load image-archive /none/such", code: 1, stderr: `ERROR: .*/none/such.*\n`},
		{args: "build node-image v1.36.1", stderr: `Image "kindest/node:latest" build completed\.\n`},
		{args: "build node-image " + unavailable, code: 1, stderr: `(?s)ERROR: error building node image: .*v1\.36\.2.*`},
		{args: "create cluster --name b --image kindest/node:" + unavailable, code: 1, stderr: `(?s).*ERROR: .*v1\.36\.2.*use Kubernetes v1\.36\.8.*`},
		{args: "build node-image v1.37.3 --image my/node:1 --base-image x --type release", stderr: `WARNING: --base-image x is ignored: .*\nImage "my/node:1" build completed\.\n`},
		{args: "build node-image v1.20.0", code: 1, stderr: `(?s)ERROR: error building node image: Kubernetes v1\.20\.0 is not supported.*`},
		{args: "build node-image /none/such.tar.gz", code: 1, stderr: `(?s)ERROR: error building node image: .*`},
		{args: "version", out: `kind v0\.32\.0 go\S+ \w+/\w+\n`},
		{args: "version -q", out: `0\.32\.0\n`},
		{args: "--version", out: `kind version 0\.32\.0\n`},
		{args: "--version", env: "KLUSTER_KIND_VERSION=0.29.0", out: `kind version 0\.29\.0\n`},
		{
			args: "create cluster --name new", env: "KLUSTER_KIND_VERSION=0.31.0",
			stderr: `(?s)kind v0\.31\.0 runs Kubernetes v1\.35\.0 by default\n.*`,
		},
		{args: "completion bash", out: `(?s).*__start_kind.*`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_PROVIDER=docker", out: `a\nkind\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=overlayfs", out: `a\nkind\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=native", out: `a\nkind\n`, stderr: `WARNING: KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER=native is ignored.*\n`},
		{args: "get clusters", env: "KIND_EXPERIMENTAL_PROVIDER=nerdctl", out: `a\nkind\n`, stderr: `WARNING: KIND_EXPERIMENTAL_PROVIDER=nerdctl is ignored.*\n`},
	} {
		clustertest.InBubble(t, strings.TrimSpace(test.env+" "+test.args), func(t *testing.T) {
			t.Helper()
			k := newKind(t)
			if !test.none {
				k.create("a", "kind")
			}
			if name, value, ok := strings.Cut(test.env, "="); ok {
				k.env[name] = value
			}
			code, out, stderr := k.run(strings.Fields(test.args)...)
			if code != test.code {
				t.Errorf("exit status %d, want %d", code, test.code)
			}
			for what, texts := range map[string][2]string{"stdout": {out, test.out}, "stderr": {progress.ReplaceAllString(stderr, ""), test.stderr}} {
				if !regexp.MustCompile("^(?:" + texts[1] + ")$").MatchString(texts[0]) {
					t.Errorf("%s:\n%s\nwant: %s", what, texts[0], texts[1])
				}
			}
		})
	}
}

// TestForeignClusters checks that the kind command lists and deletes clusters created by kind
// itself, and ignores clusters that use kluster's naming scheme.
func TestForeignClusters(t *testing.T) {
	k := newKind(t)
	for name, labels := range map[string]map[string]string{
		"old-control-plane": naming.Kind.Labels("old", nodespec.RoleControlPlane),
		"own-lb":            {nodespec.LabelCluster: "own", nodespec.LabelSpec: "{}"},
	} {
		if _, err := k.engine.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Labels: labels}); err != nil {
			t.Fatal(err)
		}
	}
	if _, out, _ := k.run("get", "clusters"); out != "old\n" {
		t.Errorf("clusters: %q", out)
	}
	for _, name := range []string{"old", "own"} {
		if code, _, stderr := k.run("delete", "cluster", "--name", name); code != 0 {
			t.Error(stderr)
		}
	}
	left, err := clustertest.Env(t, k.engine).Select(t.Context(), nil)
	if err != nil || !slices.Equal(cluster.NodeNames(left), []string{"own-lb", clustertest.ForeignContainer}) {
		t.Errorf("left: %+v, %v", left, err)
	}
}

func TestInstall(t *testing.T) {
	dir := t.TempDir()
	kind := filepath.Join(dir, "kind")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(self, kind); err != nil { // as earlier releases did
		t.Fatal(err)
	}
	for range 2 {
		if path, err := install([]string{dir}); err != nil || path != kind {
			t.Fatal(path, err)
		}
	}
	original, _ := os.Stat(self)
	if installed, err := os.Stat(kind); err != nil || os.SameFile(installed, original) || !isKluster(kind) {
		t.Errorf("kind is not a separate copy of kluster: %v", err)
	}
	other := t.TempDir()
	if err := os.WriteFile(filepath.Join(other, "kind"), []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := install([]string{other}); err == nil {
		t.Error("an existing kind binary was replaced")
	}
}

// TestDeleteWithEmptyName checks that an empty name, such as from an unset shell variable, does not
// select all clusters.
func TestDeleteWithEmptyName(t *testing.T) {
	k := newKind(t)
	k.create("a")
	if _, _, stderr := k.run("delete", "clusters", ""); !strings.Contains(stderr, "cluster name must not be empty") {
		t.Errorf("stderr: %q", stderr)
	}
	if _, out, _ := k.run("get", "clusters"); out != "a\n" {
		t.Errorf("left: %q", out)
	}
}
