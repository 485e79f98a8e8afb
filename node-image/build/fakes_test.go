package build

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// machine is a fake host on which go and mmdebstrap are scripts.
type machine struct {
	t   *testing.T
	dir string
	env nodeimage.Env
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	m := &machine{t: t, dir: t.TempDir()}
	m.write("go.version", "go1.99.0\n")
	m.write("keyring.gpg", "")
	m.write("module/test/images/agnhost/porter/localhost.crt", "certificate")
	m.write("module/test/images/agnhost/porter/localhost.key", "key")
	m.write("module/config/manifests/metallb-native.yaml", "MetalLB")
	m.write("module/frr-tools/reloader/frr-reloader.sh", "reloader")
	m.write("module/cmd/server.go", `BaseURL: &url.URL{Path: "/cri/"},`)
	m.write("module/config/options.go", "import (\n)\nfunc AddFlags(fs *pflag.FlagSet) {")
	m.write("module/core/image.go", "import (\n)\ntag == image")
	for _, name := range []string{"nautilus/html/data.json", "nautilus/html/nautilus.jpg", "kitten/html/data.json", "kitten/html/kitten.jpg"} {
		m.write("module/test/images/"+name, name)
	}
	t.Setenv("FAKE_DIR", m.dir)
	scripts, err := filepath.Abs("testdata")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Join(scripts, "path")+string(os.PathListSeparator)+os.Getenv("PATH"))
	m.env = nodeimage.Env{
		Go: filepath.Join(scripts, "go.sh"), Mmdebstrap: filepath.Join(scripts, "mmdebstrap.sh"), Keyring: m.path("keyring.gpg"),
		Sources: func() ([]nodeimage.AptSource, error) {
			return []nodeimage.AptSource{{URI: "http://mirror.example/debian", Suite: "bookworm", Component: "main", Origin: "Debian"}}, nil
		},
	}
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(name, text string) string {
	m.t.Helper()
	if err := os.MkdirAll(filepath.Dir(m.path(name)), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(m.path(name), []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
	return m.path(name)
}

// calls counts the invocations of a fake command that start with the given word.
func (m *machine) calls(program, word string) int {
	data, err := os.ReadFile(m.path(program + ".log"))
	if err != nil && !os.IsNotExist(err) {
		m.t.Fatal(err)
	}
	n := 0
	for _, line := range strings.Split(string(data), "\n") {
		if strings.HasPrefix(line, word) {
			n++
		}
	}
	return n
}

func (m *machine) spec() nodeimage.Spec {
	return nodeimage.Spec{Kubernetes: "v1.36.3", Arch: "amd64"}
}

func (m *machine) resolve(spec nodeimage.Spec) *nodeimage.Recipe {
	m.t.Helper()
	r, err := nodeimage.Resolve(context.Background(), spec, m.env)
	if err != nil {
		m.t.Fatal(err)
	}
	return r
}

// fakeSandbox produces outputs without running any command.
type fakeSandbox struct {
	mu   sync.Mutex
	runs []string
	// answers holds the standard output of each fake run, keyed by the run's name and apt.sh's
	// mode.
	answers map[string]string
}

func (f *fakeSandbox) Run(_ context.Context, run SandboxRun) error {
	f.mu.Lock()
	f.runs = append(f.runs, run.Name)
	f.mu.Unlock()
	if run.Stdout != nil {
		_, err := io.WriteString(run.Stdout, cmp.Or(f.answers[run.Name], f.answers[run.Args[4]]))
		return err
	}
	files := map[string]string{"out/" + strings.TrimPrefix(run.Name, "build-"): run.Name}
	if run.Name == "build-cri-o" {
		files = map[string]string{"out/crio": run.Name}
	}
	if name, ok := strings.CutPrefix(run.Name, "store-"); ok {
		index, err := inputOf(run, "/images", "index.json")
		if err != nil {
			return err
		}
		runtime, err := cri.Get(name)
		if err != nil {
			return err
		}
		state := path.Base(runtime.StateDir)
		files = map[string]string{
			state + "/" + runtime.Store.Parts[0] + "/meta.db": string(index),
			state + "/tmpmounts/x":                            "left out",
		}
	}
	for _, w := range run.Outputs {
		if err := writeTar(w, files); err != nil {
			return err
		}
	}
	return nil
}

// inputOf returns the content of the named file in one of run's input directories.
func inputOf(run SandboxRun, dir, name string) (data []byte, err error) {
	var stream bytes.Buffer
	if err := run.Inputs[dir](&stream); err != nil {
		return nil, err
	}
	err = tarstream.Drain(&stream, func(h *tar.Header, r io.Reader) (err error) {
		if h.Name == name {
			data, err = io.ReadAll(r)
		}
		return err
	})
	return data, err
}

func writeTar(w io.Writer, files map[string]string) error {
	tw := tar.NewWriter(w)
	for name, text := range files {
		h := &tar.Header{Name: name, Mode: 0o755, Size: int64(len(text)), Typeflag: tar.TypeReg, ModTime: time.Unix(12345, 0)}
		if err := tw.WriteHeader(h); err != nil {
			return err
		}
		if _, err := io.WriteString(tw, text); err != nil {
			return err
		}
	}
	return tw.Close()
}

// progressLog records the steps that a build reported.
type progressLog struct {
	mu          sync.Mutex
	steps       []string
	failed      int
	done, total int64
}

func (p *progressLog) Start(step string, _ time.Duration) func(error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.steps = append(p.steps, step)
	return func(err error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		if err != nil {
			p.failed++
		}
	}
}

func (p *progressLog) Progress(done, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.done, p.total = done, total
}
