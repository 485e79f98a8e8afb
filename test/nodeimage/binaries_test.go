package nodeimage_test

import (
	"archive/tar"
	"bytes"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/mod/module"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// mains maps each binary to its upstream main package. The list is not read from the component
// catalog, because the catalog is under test.
var mains = map[string]string{
	"kube-apiserver":          "k8s.io/kubernetes/cmd/kube-apiserver",
	"kube-controller-manager": "k8s.io/kubernetes/cmd/kube-controller-manager",
	"kube-scheduler":          "k8s.io/kubernetes/cmd/kube-scheduler",
	"kube-proxy":              "k8s.io/kubernetes/cmd/kube-proxy",
	"kubelet":                 "k8s.io/kubernetes/cmd/kubelet",
	"kubeadm":                 "k8s.io/kubernetes/cmd/kubeadm",
	"kubectl":                 "k8s.io/kubernetes/cmd/kubectl",
	"etcd":                    "go.etcd.io/etcd/server/v3",
	"etcdctl":                 "go.etcd.io/etcd/etcdctl/v3",
	"etcdutl":                 "go.etcd.io/etcd/etcdutl/v3",
	"coredns":                 "github.com/coredns/coredns",
	"containerd":              "github.com/containerd/containerd/v2/cmd/containerd",
	"containerd-shim-runc-v2": "github.com/containerd/containerd/v2/cmd/containerd-shim-runc-v2",
	"ctr":                     "github.com/containerd/containerd/v2/cmd/ctr",
	"crictl":                  "sigs.k8s.io/cri-tools/cmd/crictl",
	"runc":                    "github.com/opencontainers/runc",
	"bridge":                  "github.com/containernetworking/plugins/plugins/main/bridge",
	"host-local":              "github.com/containernetworking/plugins/plugins/ipam/host-local",
	"loopback":                "github.com/containernetworking/plugins/plugins/main/loopback",
	"portmap":                 "github.com/containernetworking/plugins/plugins/meta/portmap",
	"ptp":                     "github.com/containernetworking/plugins/plugins/main/ptp",
	"crio":                    "github.com/cri-o/cri-o/cmd/crio",
	"dockerd":                 "github.com/docker/docker/cmd/dockerd",
	"docker-proxy":            "github.com/docker/docker/cmd/docker-proxy",
	"docker":                  "github.com/docker/cli/cmd/docker",
	"cri-dockerd":             "github.com/Mirantis/cri-dockerd",
}

var _ = DescribeTable("A node image built from source has upstream's main packages and dependencies",
	func(ctx SpecContext, runtimes string, absent []string) {
		image := os.Getenv("KLUSTER_TEST_IMAGE")
		if image == "" {
			image = strings.TrimSpace(harness.New().Must(ctx, "build", "node-image", "--source", "modules", "--runtime", runtimes).Stdout)
		}
		manifest, binaries := readImage(ctx, harness.SpecEngine(ctx), image)
		var problems []string
		for name := range mains {
			if slices.Contains(absent, name) {
				continue
			}
			i := slices.IndexFunc(manifest.Components, func(c nodespec.ComponentRecord) bool { return c.Name == name })
			Expect(i).NotTo(Equal(-1), "%s is not in the manifest", name)
			Expect(binaries).To(HaveKey(name))
			for _, problem := range compare(ctx, manifest.Components[i], binaries[name]) {
				problems = append(problems, name+": "+problem)
			}
		}
		slices.Sort(problems)
		Expect(strings.Join(problems, "\n")).To(BeEmpty())
	},
	Entry("with containerd", "containerd", []string{"crio", "dockerd", "docker-proxy", "docker", "cri-dockerd"}),
	Entry("with all runtimes", "containerd,cri-dockerd,cri-o", nil),
)

// compare lists the differences between a binary and upstream's that the binary's manifest record
// does not declare.
func compare(ctx context.Context, record nodespec.ComponentRecord, info *buildinfo.BuildInfo) []string {
	if info.Path != mains[record.Name] {
		return []string{"its main package is " + info.Path}
	}
	want, got := upstream(ctx, module.Version{Path: info.Main.Path, Version: info.Main.Version}), versions{}
	var problems []string
	if version := strings.TrimSuffix(info.Main.Version, "+incompatible"); version != nodespec.Release(record.Version) {
		problems = append(problems, fmt.Sprintf("%s claims to be %s", version, record.Version))
	}
	for _, dep := range info.Deps {
		used := dep
		if dep.Replace != nil {
			used = dep.Replace
		}
		got[dep.Path] = module.Version{Path: used.Path, Version: used.Version}
		if _, ok := want[dep.Path]; !ok {
			problems = append(problems, "upstream does not require "+dep.Path)
		}
	}
	var declared map[string]string
	if c := catalog(); record.Differs != "" && strings.HasSuffix(record.Version, nodespec.Modified) {
		declared = substitutes(*c.Graph(c.Component(record.Name).Graph), c.Kubernetes[0])
	}
	return append(problems, deviations(want, got, declared)...)
}

// readImage returns a node image's manifest and the Go build info of each binary listed in mains,
// including binaries inside preloaded images.
func readImage(ctx context.Context, e *harness.Engine, image string) (nodespec.Manifest, map[string]*buildinfo.BuildInfo) {
	GinkgoHelper()
	var manifest nodespec.Manifest
	held, err := e.API.ImageInspect(ctx, image)
	Expect(err).NotTo(HaveOccurred())
	Expect(json.Unmarshal([]byte(held.Config.Labels[nodespec.LabelManifest]), &manifest)).To(Succeed())

	made, err := e.API.ContainerCreate(ctx, &container.Config{Image: image}, nil, nil, nil, harness.Name("binaries"))
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(e.Remove, made.ID)
	stream, err := e.API.ContainerExport(ctx, made.ID)
	Expect(err).NotTo(HaveOccurred())
	defer stream.Close()

	binaries := map[string]*buildinfo.BuildInfo{}
	for files := tar.NewReader(stream); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return manifest, binaries
		}
		Expect(err).NotTo(HaveOccurred())
		name := path.Base(h.Name)
		if mains[name] == "" {
			continue
		}
		if linked := binaries[path.Base(h.Linkname)]; h.Typeflag == tar.TypeLink && linked != nil {
			binaries[name] = linked
		}
		data, err := io.ReadAll(files)
		Expect(err).NotTo(HaveOccurred())
		if info, err := buildinfo.Read(bytes.NewReader(data)); err == nil { // Debian also ships a non-Go binary named "bridge"
			binaries[name] = info
		}
	}
}
