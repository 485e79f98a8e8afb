package ecosystem_test

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

// module is a pinned release. Its own go.mod and go.sum pin its dependencies.
type module struct {
	path, version, sum string
	// flags holds the "go build" flags that the module's release builds need.
	flags []string
}

var (
	helmModule = module{
		path: "helm.sh/helm/v4", version: "v4.3.2", sum: "h1:zdd8DgKTlLrlYIzdoAntDHLH0V3RkgNIpQ3yjzuD84M=",
	}
	kubebuilderModule = module{
		path: "sigs.k8s.io/kubebuilder/v4", version: "v4.16.0", sum: "h1:ay3e//yOWy2Jmi3JZnF8esrtCi0+/6jiPXiRtmW0Wu8=",
	}
	// From v1.12 on, cert-manager's binaries are in nested modules that no module proxy can serve.
	certManagerModule = module{
		path: "github.com/cert-manager/cert-manager", version: "v1.11.5", sum: "h1:K2LurvwIE4hIhODQZnkOW6ljYe3lVMAliS/to+gI05o=",
	}
	prometheusModule = module{
		path: "github.com/prometheus/prometheus", version: "v0.316.0", sum: "h1:f1GRFerhTMKQma+awCoC9T820ecWeGSdF+xAlMHzZzM=",
		flags: []string{"-tags=remove_all_sd,enable_kubernetes_sd"},
	}
	ciliumModule = module{
		path: "github.com/cilium/cilium", version: "v1.20.5", sum: "h1:kqhMiKzzcSm6rScvoNW4E6Ev3qoXR9xsxiBhNGucNn4=",
		flags: []string{"-tags=osusergo,ipam_provider_operator"},
	}
)

// file downloads and verifies the module, and returns the path of a file or directory in it.
func (m module) file(ctx context.Context, name string) string {
	GinkgoHelper()
	var downloaded struct{ Dir, Sum string }
	run(ctx, "go", "mod", "download", "-C", GinkgoT().TempDir(), "-json", m.path+"@"+m.version).Decode(&downloaded)
	Expect(downloaded.Sum).To(Equal(m.sum), "checksum of %s", m.path)
	return filepath.Join(downloaded.Dir, name)
}

// build compiles a main package of the module and returns the binary's path.
func (m module) build(ctx context.Context, pkg string) string {
	GinkgoHelper()
	out := cached(filepath.Join(m.path, pkg))
	goTool := harness.Kluster{Bin: "go", Env: []string{"CGO_ENABLED=0", "GOWORK=off"}}
	args := append([]string{"build", "-C", m.file(ctx, "."), "-mod=readonly", "-o", out}, m.flags...)
	goTool.Must(ctx, append(args, "./"+pkg)...)
	return out
}

// cached returns a path in bin/ecosystem, a directory that is kept between runs.
func cached(name string) string {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	path := filepath.Join(filepath.Dir(bin), "ecosystem", name)
	Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(Succeed())
	return path
}

// image describes a container image that stands in for an upstream image. It never uses the
// upstream name.
type image struct {
	// base is a tar file of the root file system. It is optional.
	base string
	// files maps paths in the image to files and directories on the host. All become executable.
	files map[string]string
	// instructions are Dockerfile instructions, such as ENTRYPOINT.
	instructions []string
}

// binaryImage returns an image that runs one binary as an unprivileged user.
func binaryImage(binary string) image {
	path := "/usr/bin/" + filepath.Base(binary)
	return image{files: map[string]string{path: binary}, instructions: []string{"USER 65532", `ENTRYPOINT ["` + path + `"]`}}
}

// build creates the image in Docker and returns its name. The image is deleted when the spec ends.
func (i image) build(ctx context.Context, name string) string {
	GinkgoHelper()
	root, archive := GinkgoT().TempDir(), filepath.Join(GinkgoT().TempDir(), "root.tar")
	for path, source := range i.files {
		target := filepath.Join(root, path)
		Expect(os.MkdirAll(filepath.Dir(target), 0o755)).To(Succeed())
		run(ctx, "cp", "-R", "--no-preserve=mode", source, target)
	}
	if i.base != "" {
		run(ctx, "cp", i.base, archive)
	}
	files := run(ctx, "find", root, "-type", "f", "-printf", `%P\n`).Lines() // files only: Docker rejects directories that are already in the base
	run(ctx, "tar", append([]string{"--append", "--file", archive, "--owner=0", "--group=0", "--mode=755", "-C", root}, files...)...)

	ref := "kluster.test/" + name + ":" + strings.ToLower(rand.Text()) // other runs may share Docker
	run(ctx, "docker", "import", "--change", strings.Join(append(i.instructions, "ENV PATH=/usr/sbin:/usr/bin"), "\n"), archive, ref)
	DeferCleanup(func(ctx SpecContext) { run(ctx, "docker", "image", "rm", ref) })
	return ref
}
