package kindcmd

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/sha512"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/download"
)

// serverBinaries are the binaries that a node needs from kubernetes-server-linux-ARCH.tar.gz.
var serverBinaries = []string{"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubeadm", "kubectl", "kubelet"}

// versionFile is the archive entry that contains the Kubernetes version.
const versionFile = "kube-apiserver.docker_tag"

// unpackServer extracts serverBinaries into dir. It returns the Kubernetes version and the
// extracted paths, keyed by binary name.
func unpackServer(archive io.Reader, dir string) (version string, files map[string]string, err error) {
	content, err := gzip.NewReader(archive)
	if err != nil {
		return "", nil, err
	}
	files = map[string]string{}
	for entries := tar.NewReader(content); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return "", nil, err
		}
		parent, name := path.Split(path.Clean(entry.Name))
		switch {
		case parent != "kubernetes/server/bin/":
		case name == versionFile:
			tag, err := io.ReadAll(io.LimitReader(entries, 100))
			if err != nil {
				return "", nil, err
			}
			version = strings.ReplaceAll(strings.TrimSpace(string(tag)), "_", "+") // image tags cannot contain "+"
		case slices.Contains(serverBinaries, name):
			files[name] = filepath.Join(dir, name)
			if err := writeBinary(files[name], entries); err != nil {
				return "", nil, err
			}
		}
	}
	for _, name := range serverBinaries {
		if files[name] == "" {
			return "", nil, fmt.Errorf("missing kubernetes/server/bin/%s", name)
		}
	}
	if !semver.IsValid(version) {
		return "", nil, fmt.Errorf("invalid version in %s: %q", versionFile, version)
	}
	return version, files, nil
}

func unpackFile(archive, dir string) (version string, files map[string]string, err error) {
	f, err := os.Open(archive)
	if err != nil {
		return "", nil, err
	}
	defer f.Close()
	if version, files, err = unpackServer(f, dir); err != nil {
		return "", nil, fmt.Errorf("%s is not a Kubernetes server archive: %w", archive, err)
	}
	return version, files, nil
}

func writeBinary(file string, content io.Reader) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o755)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}

// unpackURL downloads and unpacks a server archive. It verifies the archive against url.sha512 if
// that file exists.
func unpackURL(ctx context.Context, a *app, url, dir string) (version string, files map[string]string, err error) {
	body, err := openURL(ctx, a, url)
	if err != nil {
		return "", nil, err
	}
	defer body.Close()
	sum := sha512.New()
	content := io.TeeReader(body, sum)
	if version, files, err = unpackServer(content, dir); err != nil {
		return "", nil, fmt.Errorf("%s: %w", url, err)
	}
	if _, err := io.Copy(io.Discard, content); err != nil {
		return "", nil, fmt.Errorf("%s: %w", url, err)
	}
	published, err := fetchWord(ctx, a, url+".sha512")
	switch {
	case errors.Is(err, fs.ErrNotExist):
		a.Reporter().Note("WARNING: no checksum is published for %s", url)
	case err != nil:
		return "", nil, err
	case published != hex.EncodeToString(sum.Sum(nil)):
		return "", nil, fmt.Errorf("checksum mismatch: %s does not match %s.sha512", url, url)
	}
	return version, files, nil
}

// fetchWord downloads a small file and returns its first word.
func fetchWord(ctx context.Context, a *app, url string) (string, error) {
	body, err := openURL(ctx, a, url)
	if err != nil {
		return "", err
	}
	defer body.Close()
	var word string
	if _, err := fmt.Fscan(io.LimitReader(body, 1000), &word); err != nil {
		return "", fmt.Errorf("%s: %w", url, err)
	}
	return word, nil
}

func openURL(ctx context.Context, a *app, url string) (io.ReadCloser, error) {
	client, err := download.FromEnv(a.Deps.LookupEnv)
	if err != nil {
		return nil, err
	}
	if client.Offline {
		return nil, fmt.Errorf("cannot download %s: %s", url, client.Disabled())
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := a.http.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusOK {
		return resp.Body, nil
	}
	resp.Body.Close()
	if resp.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("%s: %w", url, fs.ErrNotExist)
	}
	return nil, fmt.Errorf("%s: %s", url, resp.Status)
}
