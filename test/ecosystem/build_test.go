package ecosystem_test

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var (
	kubebuilderModule = harness.Module{
		Path: "sigs.k8s.io/kubebuilder/v4", Version: "v4.16.0", Sum: "h1:ay3e//yOWy2Jmi3JZnF8esrtCi0+/6jiPXiRtmW0Wu8=",
	}
	// From v1.12 on, cert-manager's binaries are in nested modules that no module proxy can serve.
	certManagerModule = harness.Module{
		Path: "github.com/cert-manager/cert-manager", Version: "v1.11.5", Sum: "h1:K2LurvwIE4hIhODQZnkOW6ljYe3lVMAliS/to+gI05o=",
	}
	chainsawModule = harness.Module{
		Path: "github.com/kyverno/chainsaw", Version: "v0.2.12", Sum: "h1:FOPqQ2KqkOm7Ue119ee9zXiI2riR0ipm5ZU+qSAzkPU=",
	}
	prometheusModule = harness.Module{
		Path: "github.com/prometheus/prometheus", Version: "v0.316.0", Sum: "h1:f1GRFerhTMKQma+awCoC9T820ecWeGSdF+xAlMHzZzM=",
		Flags: []string{"-tags=remove_all_sd,enable_kubernetes_sd"},
	}
	ciliumModule = harness.Module{
		Path: "github.com/cilium/cilium", Version: "v1.20.5", Sum: "h1:kqhMiKzzcSm6rScvoNW4E6Ev3qoXR9xsxiBhNGucNn4=",
		Flags: []string{"-tags=osusergo,ipam_provider_operator"},
	}
)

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
