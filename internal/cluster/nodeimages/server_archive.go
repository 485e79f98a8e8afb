package nodeimages

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/opencontainers/go-digest"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/cluster"
)

// serverBinaries are the binaries that a node needs from kubernetes-server-linux-ARCH.tar.gz.
var serverBinaries = []string{"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubeadm", "kubectl", "kubelet"}

const (
	serverDir = "kubernetes/server/bin/"
	// versionFile exists since Kubernetes v1.31. Older archives have only tagFile.
	versionFile = "kubernetes/version"
	tagFile     = serverDir + "kube-apiserver.docker_tag"
)

// Server is an unpacked Kubernetes server archive.
type Server struct {
	Version string
	// Binaries maps component names to paths.
	Binaries map[string]string
}

// IsServerArchive reports whether a source is a URL or a file, rather than a directory or a name.
func IsServerArchive(source string) bool {
	info, err := os.Stat(source)
	return err == nil && !info.IsDir() || isURL(source)
}

func isURL(source string) bool { return strings.Contains(source, "://") }

// UnpackServer extracts the binaries of a server archive, given by its path or URL, into dir. pins
// are the result of ReadPins.
func UnpackServer(
	ctx context.Context, client *download.Client, pins map[string]string, source, dir string, to status.Reporter,
) (_ Server, err error) {
	step := to.Step("Reading the server archive", 0)
	defer func() { step.End(err) }()
	file := source
	if isURL(source) {
		file = filepath.Join(dir, "server.tar.gz")
		if source, err = downloadServer(ctx, withoutUpstream(client), pins, source, file, step); err != nil {
			return Server{}, err
		}
		defer os.Remove(file)
	}
	archive, err := os.Open(file)
	if err != nil {
		return Server{}, &cluster.InputError{Err: err}
	}
	defer archive.Close()
	defer context.AfterFunc(ctx, func() { archive.Close() })() // interrupts the reading
	server, err := unpackServer(archive, dir)
	if ctx.Err() != nil {
		return Server{}, context.Cause(ctx)
	}
	if err != nil && !isDiskFull(err) {
		return Server{}, &cluster.InputError{Err: fmt.Errorf("%s is not a Kubernetes server archive: %w", source, err)}
	}
	return server, err
}

// downloadServer downloads and verifies an archive. It returns the address without credentials, for messages.
func downloadServer(ctx context.Context, client *download.Client, pins map[string]string, address, file string, step status.Step) (string, error) {
	archive, err := url.Parse(address)
	if err != nil {
		return "", &cluster.InputError{Err: fmt.Errorf("invalid URL: %w", errors.Unwrap(err))}
	}
	want, err := serverDigest(ctx, client, pins, *archive)
	if err != nil {
		return "", err
	}
	return plainURL(*archive), client.File(ctx, address, want, file, step.Progress)
}

// serverDigest returns an archive's pin, or else the checksum in ADDRESS.sha512.
func serverDigest(ctx context.Context, client *download.Client, pins map[string]string, archive url.URL) (digest.Digest, error) {
	if pin := cmp.Or(pins[archive.String()], pins[plainURL(archive)]); pin != "" {
		return digest.NewDigestFromEncoded(digest.SHA256, pin), nil
	}

	sums := archive
	sums.Path += ".sha512"
	sums.RawPath = ""
	text, err := client.Text(ctx, sums.String())
	if err != nil {
		return "", failure.With(fmt.Errorf("cannot verify %s: %w", plainURL(archive), err),
			failure.Hint("add the line \"SHA256  %s\" to the file in %s, or download the archive and pass its path", plainURL(archive), PinsVariable))
	}
	sum, _, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	want := digest.NewDigestFromEncoded(digest.SHA512, strings.ToLower(sum))
	if want.Validate() != nil {
		return "", fmt.Errorf("cannot verify %s: %s does not contain a SHA-512 checksum", plainURL(archive), plainURL(sums))
	}
	return want, nil
}

// plainURL omits the login, and the query, which holds the signature of a signed URL.
func plainURL(u url.URL) string { return u.Scheme + "://" + u.Host + u.EscapedPath() }

func unpackServer(archive io.Reader, dir string) (Server, error) {
	content, err := gzip.NewReader(archive)
	if err != nil {
		return Server{}, err
	}
	files := map[string]string{} // by name in the archive
	err = tarstream.Each(content, func(h *tar.Header, r io.Reader) error {
		name := path.Clean(h.Name)
		if h.Typeflag != tar.TypeReg || !isNeeded(name, files) {
			return nil
		}
		files[name] = filepath.Join(dir, path.Base(name))
		return writeBinary(files[name], r)
	})
	if err != nil {
		return Server{}, err
	}
	server := Server{Binaries: map[string]string{}}
	for _, name := range serverBinaries {
		if server.Binaries[name], err = binaryOf(name, files); err != nil {
			return Server{}, err
		}
	}
	server.Version, err = serverVersion(files)
	return server, err
}

// isNeeded reports whether to extract an entry. An image archive is needed only without its binary.
func isNeeded(name string, extracted map[string]string) bool {
	binary := strings.TrimSuffix(name, ".tar")
	isBinary := path.Dir(name)+"/" == serverDir && slices.Contains(serverBinaries, path.Base(binary))
	return name == versionFile || name == tagFile || isBinary && extracted[binary] == ""
}

// binaryOf returns the path of a binary. The smallest archive that kind accepts has the components
// that run in pods only as image archives.
func binaryOf(name string, extracted map[string]string) (string, error) {
	if file := extracted[serverDir+name]; file != "" {
		return file, nil
	}
	archive := extracted[serverDir+name+".tar"]
	if archive == "" {
		return "", fmt.Errorf("missing %s%s", serverDir, name)
	}
	file := strings.TrimSuffix(archive, ".tar")
	if err := extractFromImage(archive, "/usr/local/bin/"+name, file); err != nil {
		return "", fmt.Errorf("%s%s.tar: %w", serverDir, name, err)
	}
	return file, os.Remove(archive)
}

// extractFromImage copies one file out of an image in the format of "docker save".
func extractFromImage(archive, member, file string) error {
	img, err := tarball.ImageFromPath(archive, nil)
	if err != nil {
		return err
	}
	content := mutate.Extract(img)
	defer content.Close()
	found := false
	err = tarstream.Each(content, func(h *tar.Header, r io.Reader) error {
		if found = h.Typeflag == tar.TypeReg && path.Join("/", h.Name) == member; !found {
			return nil
		}
		return cmp.Or(writeBinary(file, r), fs.SkipAll)
	})
	if err == nil && !found {
		return fmt.Errorf("the image has no %s", member)
	}
	return err
}

func serverVersion(extracted map[string]string) (string, error) {
	file := cmp.Or(extracted[versionFile], extracted[tagFile])
	if file == "" {
		return "", fmt.Errorf("missing %s", versionFile)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	version := strings.ReplaceAll(strings.TrimSpace(string(text)), "_", "+") // image tags cannot contain "+"
	if !semver.IsValid(version) {
		return "", fmt.Errorf("invalid version in %s: %.50q", filepath.Base(file), version)
	}
	return version, nil
}

func writeBinary(file string, content io.Reader) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}
