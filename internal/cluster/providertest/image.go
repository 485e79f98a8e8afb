package providertest

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/cluster/providertest/program"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Image returns the node image for the contract tests. The image contains the given binary and a
// /data directory. For a real engine, the binary must be the testnode command, built without cgo.
func Image(binary []byte, labels map[string]string) (v1.Image, error) {
	layer, err := Layer(
		File{tar.Header{Name: program.Path[1:], Mode: 0o755, Typeflag: tar.TypeReg}, binary},
		File{tar.Header{Name: "bin/", Mode: 0o755, Typeflag: tar.TypeDir}, nil},
		File{tar.Header{Name: "bin/sh", Linkname: program.Path, Typeflag: tar.TypeSymlink}, nil},
		File{tar.Header{Name: nodespec.NodeBinary[1:], Linkname: program.Path, Typeflag: tar.TypeSymlink}, nil},
		File{tar.Header{Name: "data/", Mode: 0o755, Typeflag: tar.TypeDir}, nil},
	)
	if err != nil {
		return nil, err
	}
	base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{program.Path, "init"},
			Env:        []string{"PATH=/bin"}, Labels: labels,
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(base, layer)
}

// File is one entry in a tar archive. Header.Size is taken from Data.
type File struct {
	tar.Header
	Data []byte
}

// Tar returns a tar archive of files.
func Tar(files ...File) ([]byte, error) {
	var buf bytes.Buffer
	tw := tar.NewWriter(&buf)
	for _, f := range files {
		f.Size = int64(len(f.Data))
		if err := tw.WriteHeader(&f.Header); err != nil {
			return nil, err
		}
		if _, err := tw.Write(f.Data); err != nil {
			return nil, err
		}
	}
	if err := tw.Close(); err != nil {
		return nil, err
	}
	return buf.Bytes(), nil
}

// Layer returns an uncompressed image layer that contains files.
func Layer(files ...File) (v1.Layer, error) {
	data, err := Tar(files...)
	if err != nil {
		return nil, err
	}
	return static.NewLayer(data, types.DockerUncompressedLayer), nil
}

// BuildImage compiles the testnode command and returns a node image that contains it. On a host
// without Go, set KLUSTER_TESTNODE to the path of the compiled command.
func BuildImage(t *testing.T) v1.Image {
	t.Helper()
	binary, err := os.ReadFile(testNode(t))
	if err != nil {
		t.Fatal(err)
	}
	img, err := Image(binary, map[string]string{"io.kluster.test-image": t.Name(), nodespec.LabelProtocol: strconv.Itoa(nodespec.Protocol)})
	if err != nil {
		t.Fatal(err)
	}
	return img
}

func testNode(t *testing.T) string {
	t.Helper()
	if path := os.Getenv("KLUSTER_TESTNODE"); path != "" {
		return path
	}
	out := filepath.Join(t.TempDir(), "testnode")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", out,
		"github.com/kluster-project/kluster/internal/cluster/providertest/testnode")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building testnode: %v\n%s", err, text)
	}
	return out
}
