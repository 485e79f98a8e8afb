package build

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// internet is a fake host with a testbed server as its upstream. The content of each published
// binary is its own name.
type internet struct {
	*machine
	bed     *testbed.Server
	images  map[string]v1.Image
	pins    map[string]string
	sandbox *fakeSandbox
	cache   string
	report  *reportLog
}

const (
	debPath     = "debian/pool/main/s/systemd/systemd_252%2bdeb12u1_amd64.deb"
	packageList = "a package list"
)

func newInternet(t *testing.T) *internet {
	t.Helper()
	n := &internet{
		machine: newMachine(t), bed: testbed.Start(t), images: map[string]v1.Image{}, pins: map[string]string{}, cache: t.TempDir(),
		report: &reportLog{},
	}
	files := map[string]string{
		"./" + dpkgStatus: "Package: systemd\nStatus: install ok installed\nVersion: 252\n", "./usr/bin/crun": "crun from apt",
		"./usr/lib/x86_64-linux-gnu/libyajl.so.2": "yajl", "./usr/share/doc/systemd/copyright": "LGPL", "./usr/share/doc/systemd/NEWS": "news",
		"./usr/sbin/nft": "nft", "./usr/bin/ld.so": "loader",
	}
	for _, library := range []string{"libc.so.6", "libedit.so.2", "libjansson.so.4", "libnftables.so.1", "libnftnl.so.11"} {
		files["./usr/lib/x86_64-linux-gnu/"+library] = library
	}
	var root bytes.Buffer
	n.must(writeTar(&root, files))
	plan := fmt.Sprintf("'copy:%s/%s' systemd_252+deb12u1_amd64.deb 3 SHA256:%s\n", inputDir, debPath, sumOf("deb"))
	n.sandbox = &fakeSandbox{answers: map[string]string{"plan-install": plan, "plan-extract": plan, "install": root.String(), "extract": root.String()}}
	n.add(debianHost+debPath, "deb")
	for _, suite := range []string{"bookworm", "trixie"} {
		dist := debianHost + "debian/dists/" + suite
		n.add(dist+"/InRelease", fmt.Sprintf("Suite: x\nAcquire-By-Hash: yes\nSHA256:\n %s 14 main/binary-amd64/Packages.xz\n", sumOf(packageList)))
		n.add(dist+"/main/binary-amd64/by-hash/SHA256/"+sumOf(packageList), packageList)
	}
	return n
}

func (n *internet) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *internet) add(url, text string) digest.Digest {
	n.t.Helper()
	sum, err := n.bed.AddFile(url, []byte(text))
	n.must(err)
	return sum
}

// publish serves everything that a recipe downloads. It pins the digest of each file that the
// catalog pins or verifies by signature. For other files it serves a checksum file, as upstream
// does.
func (n *internet) publish(r *nodeimage.Recipe) {
	n.t.Helper()
	members := map[string]map[string][]byte{}
	for _, p := range r.Programs {
		if p.Kind != nodeimage.KindRelease {
			continue
		}
		sum := n.add(p.URL, p.Name)
		if p.Member != "" {
			if members[p.URL] == nil {
				members[p.URL] = map[string][]byte{}
			}
			members[p.URL][p.Member] = []byte(p.Name)
			var err error
			sum, err = n.bed.AddTarGz(p.URL, members[p.URL])
			n.must(err)
		}
		if p.Sums != nil && p.Sums.Signature == "" {
			n.add(p.Sums.URL, sum.Encoded())
		} else {
			n.pins[p.URL] = sum.Encoded()
		}
	}
	for _, img := range append([]nodeimage.ContainerImage{r.Base}, r.Images...) {
		if img.Upstream != "" {
			n.publishImage(img.Upstream, img.Digest != "")
		}
	}
}

func (n *internet) publishImage(ref string, pinned bool) {
	n.t.Helper()
	img, err := random.Image(minProgressSize, 2)
	n.must(err)
	config, err := img.ConfigFile()
	n.must(err)
	config.OS, config.Architecture = "linux", "amd64"
	n.images[ref], err = mutate.ConfigFile(img, config)
	n.must(err)
	sum, err := n.bed.AddImage(ref, n.images[ref])
	n.must(err)
	if pinned {
		n.pins[ref] = sum.Encoded()
	}
}

// publishNode serves the downloads for a node image, and returns the image's spec.
func (n *internet) publishNode(version string) nodeimage.Spec {
	n.t.Helper()
	spec := nodeimage.Spec{Kubernetes: version, Arch: "amd64", Source: nodeimage.SourceAuto}
	n.publish(n.resolve(spec))
	return spec
}

func (n *internet) options() Options {
	n.t.Helper()
	upstream, err := download.ParseUpstream(n.bed.URL)
	n.must(err)
	return Options{
		CacheDir: n.cache, Sandbox: n.sandbox, Downloads: &download.Client{Upstream: upstream}, Reporter: n.report,
		Source: nodeimage.SourceAuto, Arch: "amd64", Pins: n.pins, env: n.env,
	}
}

// released returns the options of a released kluster binary, which embeds its in-node binaries.
func (n *internet) released() Options {
	opts, files := n.options(), fstest.MapFS{}
	for _, name := range []string{"kluster-node", "kluster-oci", "kluster-containerd"} {
		files[CarriedFile("amd64", name)] = &fstest.MapFile{Data: []byte("carried " + name)}
	}
	opts.carried = files
	return opts
}

// moduleZip returns the zip file of a module.
func moduleZip(t *testing.T, prefix string, files map[string]string) string {
	t.Helper()
	var out strings.Builder
	zw := zip.NewWriter(&out)
	for name, text := range files {
		w, err := zw.Create(path.Join(prefix, name))
		if err == nil {
			_, err = io.WriteString(w, text)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := zw.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// reportLog records notes and the last progress of downloads.
type reportLog struct {
	mu     sync.Mutex
	notes  []string
	detail string
}

func (l *reportLog) Start(string, time.Duration) func(error) { return func(error) {} }
func (l *reportLog) Step(string, time.Duration) status.Step  { return l }
func (l *reportLog) Progress(int64, int64)                   {}
func (l *reportLog) End(error)                               {}

func (l *reportLog) Note(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.notes = append(l.notes, fmt.Sprintf(format, args...))
}

func (l *reportLog) Detail(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.detail = text
}
