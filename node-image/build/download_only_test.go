package build

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

const (
	manifestURL = "https://raw.githubusercontent.com/example/addon/v1/addon.yaml"
	manifest    = "kind: Namespace\nmetadata: {name: addon}\n"
)

func manifestAtURL() []ModuleFile {
	return []ModuleFile{{URL: manifestURL, SHA256: digest.FromString(manifest).Encoded()}}
}

func (n *internet) pullOnlyImage() string {
	n.t.Helper()
	refs, err := OnDemandImages()
	n.must(err)
	return refs["kube-controllers"]
}

// offline returns options for a host with an empty cache and no downloads.
func (n *internet) offline() Options {
	n.t.Helper()
	off, err := download.ParseUpstream("off")
	n.must(err)
	opts := n.options()
	opts.CacheDir = n.t.TempDir()
	opts.Downloads = &download.Client{Upstream: off}
	opts.Source = nodeimage.SourceModules
	return opts
}

func TestManifestAtURLIsVerified(t *testing.T) {
	n := newInternet(t)
	other := n.add(manifestURL, "other")
	if _, err := ModuleFiles(t.Context(), manifestAtURL(), n.options()); !errors.As(err, new(*download.ChecksumError)) {
		t.Errorf("got %v, want a checksum error", err)
	}
	if _, err := ModuleFiles(t.Context(), []ModuleFile{{URL: manifestURL}}, n.options()); !errors.As(err, new(*nodeimage.SpecError)) {
		t.Errorf("without a checksum: got %v", err)
	}
	n.pins[manifestURL] = other.Encoded()
	texts, err := ModuleFiles(t.Context(), manifestAtURL(), n.options())
	n.must(err)
	if got := string(texts[0][0]); got != "other" {
		t.Errorf("with the user's pin: got %q", got)
	}
}

func TestDownloadOnlyAddonFailsOffline(t *testing.T) {
	n := newInternet(t)
	if _, err := ModuleFiles(t.Context(), manifestAtURL(), n.offline()); !errors.Is(err, download.ErrOffline) {
		t.Errorf("manifest: got %v", err)
	}
	if _, err := OnDemand(t.Context(), []string{n.pullOnlyImage()}, n.offline()); !errors.Is(err, download.ErrOffline) {
		t.Errorf("image: got %v", err)
	}
}

// TestDownloadOnlyAddonWorksFromABundle copies the cache entries that a bundle holds.
func TestDownloadOnlyAddonWorksFromABundle(t *testing.T) {
	n := newInternet(t)
	refs := []string{n.pullOnlyImage()}
	n.add(manifestURL, manifest)
	n.publishImage(refs[0], true)
	kept, err := KeepAddons(t.Context(), refs, manifestAtURL(), n.options())
	n.must(err)
	offline := n.offline()
	for _, k := range kept {
		inCache, err := filepath.Rel(n.cache, k.Dir)
		n.must(err)
		n.must(os.CopyFS(filepath.Join(offline.CacheDir, inCache), os.DirFS(k.Dir)))
	}

	texts, err := ModuleFiles(t.Context(), manifestAtURL(), offline)
	n.must(err)
	if len(texts[0]) != 1 || string(texts[0][0]) != manifest {
		t.Errorf("got the manifests %q", texts)
	}
	archive, err := OnDemand(t.Context(), refs, offline)
	n.must(err)
	if got := archive.Images(); len(got) != 1 || got[0].Ref != refs[0] {
		t.Errorf("got the images %+v", got)
	}
}
