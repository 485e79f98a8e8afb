package harness

import (
	"context"
	"os"
	"path/filepath"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// Module is a third-party Go module at a fixed version. It is built with its own go.mod and go.sum.
type Module struct {
	Path, Version, Sum string
	// Flags holds the "go build" flags that the module's release builds need.
	Flags []string
}

var helm = Module{Path: "helm.sh/helm/v4", Version: "v4.3.2", Sum: "h1:zdd8DgKTlLrlYIzdoAntDHLH0V3RkgNIpQ3yjzuD84M="}

// Helm builds Helm, adds it to PATH until the spec or Ordered container ends, and returns its path.
func Helm(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	binary := helm.Build(ctx, "cmd/helm")
	ginkgo.GinkgoT().Setenv("PATH", filepath.Dir(binary)+string(os.PathListSeparator)+os.Getenv("PATH"))
	return binary
}

// File downloads and verifies the module, and returns the path of a file or directory in it.
func (m Module) File(ctx context.Context, name string) string {
	ginkgo.GinkgoHelper()
	var downloaded struct{ Dir, Sum string }
	(&Kluster{Bin: "go"}).Must(ctx, "mod", "download", "-C", ginkgo.GinkgoT().TempDir(), "-json", m.Path+"@"+m.Version).Decode(&downloaded)
	gomega.Expect(downloaded.Sum).To(gomega.Equal(m.Sum), "checksum of %s", m.Path)
	return filepath.Join(downloaded.Dir, name)
}

// Build compiles a main package of the module and returns the binary's path.
func (m Module) Build(ctx context.Context, pkg string) string {
	ginkgo.GinkgoHelper()
	out := Cached(filepath.Join(m.Path, pkg))
	goTool := Kluster{Bin: "go", Env: []string{"CGO_ENABLED=0", "GOWORK=off"}}
	args := append([]string{"build", "-C", m.File(ctx, "."), "-mod=readonly", "-o", out}, m.Flags...)
	goTool.Must(ctx, append(args, "./"+pkg)...)
	return out
}

// Cached returns a path in bin/ecosystem, a directory that is kept between runs.
func Cached(name string) string {
	ginkgo.GinkgoHelper()
	bin, err := Binary()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	path := filepath.Join(filepath.Dir(bin), "ecosystem", name)
	gomega.Expect(os.MkdirAll(filepath.Dir(path), 0o755)).To(gomega.Succeed())
	return path
}
