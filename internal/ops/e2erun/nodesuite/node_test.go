package nodesuite

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

// fakeNode records scripts and the files that they write.
type fakeNode struct {
	scripts []string
	files   map[string]string // by name
	fail    string            // a part of the script that fails
}

var written = regexp.MustCompile(`cat > ([^;]+)`)

func (f *fakeNode) exec(_ context.Context, cmd provider.Command) error {
	script := strings.Join(cmd.Args[2:], " ")
	f.scripts = append(f.scripts, script)
	var err error
	switch {
	case f.fail != "" && strings.Contains(script, f.fail):
		_, _ = io.WriteString(cmd.Stderr, "it will not")
		return errors.New("exit status 1")
	case cmd.Stdin != nil:
		var data []byte
		data, err = io.ReadAll(cmd.Stdin)
		f.files[written.FindStringSubmatch(script)[1]] = string(data)
	case strings.Contains(script, "/var/lib/kubelet/config.yaml"):
		_, err = io.WriteString(cmd.Stdout, "cgroupRoot: /kubelet\nclusterDomain: example.test\nmaxPods: 7\nauthentication: {x509: {clientCAFile: ca}}")
	case strings.Contains(script, "MainPID crio.service"):
		_, err = io.WriteString(cmd.Stdout, "crio\n/system.slice/crio.service\n")
	}
	return err
}

func newNode(t *testing.T) (*Node, *fakeNode, cri.Runtime) {
	t.Helper()
	runtime, err := cri.Get("cri-o")
	if err != nil {
		t.Fatal(err)
	}
	fake := &fakeNode{files: map[string]string{}}
	return &Node{Name: "n", Exec: fake.exec}, fake, runtime
}

func TestInstall(t *testing.T) {
	node, fake, _ := newNode(t)
	file := filepath.Join(t.TempDir(), "my build")
	if err := os.WriteFile(file, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := node.Install(t.Context(), "critest.test", file); err != nil {
		t.Fatal(err)
	}
	if got := fake.files[Path("critest.test")]; got != "12345" {
		t.Errorf("got the files %q, want critest.test with the host's content", fake.files)
	}
}

func TestPrepareCRITest(t *testing.T) {
	node, fake, runtime := newNode(t)
	args, err := node.PrepareCRITest(t.Context(), cri.Choice{Runtime: runtime})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"--runtime-endpoint=" + runtime.Socket, "--image-endpoint=" + runtime.Socket, "--nri-socket=/var/run/nri/nri.sock"}
	if !slices.Equal(args, want) {
		t.Errorf("got the flags %q, want %q", args, want)
	}
	if len(fake.scripts) != 2 || fake.scripts[0] != "umask 022; systemctl stop kubelet" || !strings.Contains(fake.scripts[1], runtime.Socket+" --timeout=2m rmp --all") {
		t.Errorf("got %q, want the kubelet to stop before the pods are removed", fake.scripts)
	}

	fake.fail = "rmp"
	_, err = node.PrepareCRITest(t.Context(), cri.Choice{Runtime: runtime})
	if want := "removing the pods in node n: exit status 1 (it will not)"; err == nil || err.Error() != want {
		t.Errorf("got the error %v, want %s", err, want)
	}
}

func TestNodeSuiteGetsTheClustersSettings(t *testing.T) {
	node, fake, runtime := newNode(t)
	cfg := &clusterconfig.Cluster{FeatureGates: map[string]bool{"B": false, "A": true}, RuntimeConfig: map[string]string{"api/beta": "true"}}
	args, err := node.PrepareNodeSuite(t.Context(), runtime, cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"--feature-gates=A=true,B=false", "--service-feature-gates=A=true,B=false", "--runtime-config=api/beta=true",
		"--dns-domain=example.test", "--container-runtime-endpoint=" + runtime.Socket, "--container-runtime-process-name=crio",
		"--kubelet-flags=--runtime-cgroups=/system.slice/crio.service", "--bearer-token=" + node.API(t.Context()).BearerToken,
	} {
		if !slices.Contains(args, want) {
			t.Errorf("got the flags %q, want %s among them", args, want)
		}
	}

	var config map[string]json.RawMessage
	if err := json.Unmarshal([]byte(fake.files[kubeletConfig]), &config); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{"maxPods": "7", "cgroupRoot": `"/"`, "authentication": "{}"} {
		if got := string(config[key]); got != want {
			t.Errorf("the kubelet's %s is %s, want %s", key, got, want)
		}
	}
}

func TestInterruptSparesTheServices(t *testing.T) {
	for name, test := range map[string]struct {
		command       string
		isInterrupted bool
	}{
		"Ginkgo CLI":  {"ginkgo run --procs=8", true},
		"specs":       {"e2e_node.test --test.timeout=0 --ginkgo.v", true},
		"critest":     {"critest.test --test.timeout=0 --ginkgo.v", true},
		"API server":  {"e2e_node.test --run-services-mode --test.timeout=0", false},
		"its kubelet": {"kubelet --kubeconfig x", false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := regexp.MustCompile(specProcesses).MatchString(Path(test.command)); got != test.isInterrupted {
				t.Errorf("%s matches %s: %t, want %t", specProcesses, test.command, got, test.isInterrupted)
			}
		})
	}
}
