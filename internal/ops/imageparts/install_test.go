package imageparts

import (
	"archive/tar"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

const (
	store    = "/opt/kluster/store/cri-o"
	binaries = "/opt/kluster/programs/cri-o"
	common   = "/opt/kluster/programs/containerd"
)

// lab is a test fixture: a fake provider with one node. It runs this package's scripts on the host,
// so all paths in the node and the source image are under a temporary directory.
type lab struct {
	*providertest.Provider
	env   *cluster.Env
	node  cluster.Node
	root  string
	parts *nodeimages.Parts
	// unpacked counts the layers sent to the node. The optional broken hook is called before each
	// layer is unpacked.
	unpacked int
	broken   func() error
}

func newLab(t *testing.T) *lab {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("scripts of nodes are for Linux")
	}
	l := &lab{Provider: clustertest.Engine(t), root: t.TempDir()}
	l.env, l.Handle, l.HostInfo.Arch = clustertest.Env(t, l.Provider), l.run, runtime.GOARCH
	l.write(t, common+"/containerd", "the node's own")
	if err := os.MkdirAll(l.root+"/usr/local/bin", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(l.root+common+"/containerd", l.root+"/usr/local/bin/containerd"); err != nil {
		t.Fatal(err)
	}
	own := clustertest.LayeredImage(t, nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}}, nil)
	if err := l.LoadImage(t.Context(), clustertest.Image, own, nil); err != nil {
		t.Fatal(err)
	}
	var err error
	if l.node, err = clustertest.Env(t, l).CreateNode(t.Context(), provider.NodeSpec{Name: "a", Image: clustertest.Image}); err == nil {
		err = l.StartNode(t.Context(), l.node.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	l.hold(t)
	return l
}

func (l *lab) write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(l.root+path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(l.root+path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// hold loads an image that has components which the node lacks.
func (l *lab) hold(t *testing.T) {
	t.Helper()
	file := func(name, text string) providertest.File {
		return providertest.File{Data: []byte(text), Header: tar.Header{
			Name: strings.TrimPrefix(l.root+name, "/"), Mode: 0o755, Typeflag: tar.TypeReg, Uid: os.Getuid(), Gid: os.Getgid(),
		}}
	}
	link := func(name, to string) providertest.File {
		return providertest.File{Header: tar.Header{
			Name: strings.TrimPrefix(l.root+name, "/"), Linkname: l.root + to, Typeflag: tar.TypeSymlink, Uid: os.Getuid(), Gid: os.Getgid(),
		}}
	}
	m := nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"containerd", "cri-o"}, Arch: runtime.GOARCH}
	img := clustertest.LayeredImage(t, m, map[string][]providertest.File{
		l.root + store:    {file(store+"/images.json", "images")},
		l.root + binaries: {file(binaries+"/crio", "crio"), link("/usr/local/bin/crio", binaries+"/crio")},
		l.root + common: {
			file(common+"/containerd", "another"), link("/usr/local/bin/containerd", common+"/containerd"),
			file(common+"/helper", "helper"), link("/usr/local/bin/helper", common+"/helper"),
		},
	})
	if err := l.LoadImage(t.Context(), nodespec.ImageRepository+":donor", img, nil); err != nil {
		t.Fatal(err)
	}
	var err error
	l.parts, err = nodeimages.OpenParts(t.Context(), l.env, nodeimage.Spec{Kubernetes: "v1.36.3", Runtimes: []string{"containerd", "cri-o"}},
		[]string{l.root + store, l.root + binaries, l.root + common}, status.Discard)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.parts.Close)
}

// run runs a script as the node would.
func (l *lab) run(ctx context.Context, _ provider.Node, cmd provider.Command) int {
	if slices.Contains(cmd.Args, "umask 022; "+unpackScript) {
		l.unpacked++
		if l.broken != nil && l.broken() != nil {
			return 1
		}
	}
	args := slices.Clone(cmd.Args)
	for i, arg := range args {
		if strings.HasPrefix(arg, filepath.Dir(layersDir)) {
			args[i] = l.root + arg
		}
	}
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Stdin, c.Stdout, c.Stderr = cmd.Stdin, cmd.Stdout, cmd.Stderr
	if c.Run() != nil {
		return 1
	}
	return 0
}

func (l *lab) install(ctx context.Context) error {
	return Install(ctx, l.env, "cri-o", l.parts, Target{Node: l.node, Volumes: []string{l.root + "/var/lib/containers"}, Installed: l.parts.Manifest})
}

// files returns the contents of the files visible in the node, by path.
func (l *lab) files(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, path := range []string{
		store + "/images.json", "/usr/local/bin/crio", binaries + "/crio", "/usr/local/bin/containerd", common + "/containerd",
		"/usr/local/bin/helper", "/var/lib/containers/file",
	} {
		if text, err := os.ReadFile(l.root + path); err == nil {
			found[path] = string(text)
		}
	}
	return found
}

func (l *lab) check(t *testing.T, want map[string]string) {
	t.Helper()
	if diff := cmp.Diff(want, l.files(t)); diff != "" {
		t.Error(diff)
	}
	if left, err := filepath.Glob(l.root + layersDir + "/*.new"); len(left) > 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
}

var (
	before = map[string]string{"/usr/local/bin/containerd": "the node's own", common + "/containerd": "the node's own"}
	after  = map[string]string{
		"/usr/local/bin/containerd": "the node's own", common + "/containerd": "the node's own", "/usr/local/bin/helper": "helper",
		store + "/images.json": "images", "/usr/local/bin/crio": "crio", binaries + "/crio": "crio",
	}
)

func TestNodeGetsMissingLayers(t *testing.T) {
	l := newLab(t)
	if err := os.MkdirAll(l.root+"/var/lib/containers/empty", 0o755); err != nil {
		t.Fatal(err)
	}
	had, err := Manifest(t.Context(), l.node)
	if err != nil || !slices.Equal(had.Runtimes, []string{"containerd"}) {
		t.Errorf("%+v, %v", had, err)
	}
	if err := l.install(t.Context()); err != nil {
		t.Fatal(err)
	}
	l.check(t, after)
	if now, err := Manifest(t.Context(), l.node); err != nil || cmp.Diff(l.parts.Manifest, now) != "" {
		t.Errorf("%+v, %v", now, err)
	}
	if at, err := filepath.EvalSymlinks(l.root + "/var/lib/containers"); err != nil || !strings.HasPrefix(at, l.root+volumesDir) {
		t.Errorf("a directory that needs a volume is %s, %v", at, err)
	}

	l.write(t, "/var/lib/containers/file", "state")
	sent := l.unpacked
	if err := l.install(t.Context()); err != nil || l.unpacked != sent {
		t.Errorf("%d layers were sent again, %v", l.unpacked-sent, err)
	}
	if l.files(t)["/var/lib/containers/file"] != "state" {
		t.Error("what the node keeps on the volume has gone")
	}
}

func TestUnpackLeavesTheBinariesAlone(t *testing.T) {
	l := newLab(t)
	if err := Unpack(t.Context(), l.env, "others", l.parts, l.node); err != nil {
		t.Fatal(err)
	}

	l.check(t, before)
	dirs := Dirs(l.parts)
	hasBinary := func(dir string) bool {
		_, err := os.Stat(l.root + dir + l.root + common + "/containerd")
		return err == nil
	}
	if !slices.ContainsFunc(dirs, hasBinary) {
		t.Errorf("got no containerd in %q, want the layer that the node's image has too", dirs)
	}
}

func TestRetryResumes(t *testing.T) {
	l := newLab(t)
	ctx, interrupt := context.WithCancelCause(t.Context())
	l.broken = func() error {
		if l.unpacked == 2 {
			interrupt(failure.ErrInterrupted)
			return failure.ErrInterrupted
		}
		return nil
	}
	if err := l.install(ctx); !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("err = %v", err)
	}
	l.check(t, before)
	l.broken = nil
	if err := l.install(t.Context()); err != nil || l.unpacked != 4 {
		t.Errorf("%d layers were sent in two tries, %v", l.unpacked, err)
	}
	l.check(t, after)
}

func TestAFullDiskIsRefused(t *testing.T) {
	l := newLab(t)
	l.Local, l.HostInfo.DataFree = true, 10
	l.hold(t) // reopen the image, now with known layer sizes
	err := l.install(t.Context())
	if !errors.Is(err, provider.ErrNoSpace) || failure.Code(err) != failure.CodeHost || l.unpacked > 0 {
		t.Errorf("%v; %d layers were sent", err, l.unpacked)
	}
	l.check(t, before)
}

// TestDirectoryWithFilesIsKept checks that a non-empty directory is not moved to a volume, because
// its files may belong to the user.
func TestDirectoryWithFilesIsKept(t *testing.T) {
	l := newLab(t)
	l.write(t, "/var/lib/containers/file", "somebody's")
	if err := l.install(t.Context()); err == nil {
		t.Error("no error")
	}
	if l.files(t)["/var/lib/containers/file"] != "somebody's" {
		t.Error("the file has gone")
	}
}
