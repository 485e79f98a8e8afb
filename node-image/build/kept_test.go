package build

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// keep builds everything that e2e runs need into the given cache directory, on a host with Go.
func (m *machine) keep(there string) []Kept {
	m.t.Helper()
	kept, err := KeepE2E(m.t.Context(), m.suiteSpec(), m.options(there))
	if err != nil {
		m.t.Fatal(err)
	}
	return kept
}

func (m *machine) options(there string) Options {
	return Options{CacheDir: there, Sandbox: &fakeSandbox{}, Progress: &progressLog{}, env: m.env}
}

// withoutGo returns the build options of a host that has no Go, but has cache outputs copied from
// another host.
func (m *machine) withoutGo(kept []Kept) Options {
	m.t.Helper()
	there := m.options(m.t.TempDir())
	there.env.Go = m.path("no-go")
	for _, k := range kept {
		err := cache.Put(m.t.Context(), there.CacheDir, k.Name, func(dir string) error { return os.CopyFS(dir, os.DirFS(k.Dir)) })
		if err != nil {
			m.t.Fatal(err)
		}
	}
	return there
}

func TestImportedOutputsNeedNoGo(t *testing.T) {
	m := newMachine(t)
	made := t.TempDir()
	kept := m.keep(made)
	there := m.withoutGo(kept)

	want, err := MakeSuite(t.Context(), m.suiteSpec(), m.options(made))
	if err != nil {
		t.Fatal(err)
	}
	got, err := MakeSuite(t.Context(), m.suiteSpec(), there)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want.Parts, got.Parts); diff != "" || len(got.Parts) == 0 {
		t.Errorf("parts: %s", diff)
	}
	for _, p := range got.Parts {
		if digest, err := nodeimage.DigestFile(filepath.Join(got.Dir, p.Name)); err != nil || digest != p.Digest {
			t.Errorf("%s: %s %v", p.Name, digest, err)
		}
	}

	spec := nodeimage.Spec{Kubernetes: m.suiteSpec().Kubernetes, Arch: "amd64"}
	all, err := nodeimage.ConformanceImages(spec.Kubernetes)
	if err != nil {
		t.Fatal(err)
	}
	refs := []string{all[0].Ref, all[len(all)-1].Ref}
	fresh, err := MakeArchive(t.Context(), spec, refs, m.options(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	taken, err := MakeArchive(t.Context(), spec, refs, there)
	if err != nil {
		t.Fatal(err)
	}
	if fresh.Digest() != taken.Digest() || len(taken.Images()) != len(refs) {
		t.Errorf("images %v with digest %s, not %s", taken.Images(), taken.Digest(), fresh.Digest())
	}
	if a, b := blobDigests(t, fresh), blobDigests(t, taken); !slices.Equal(a, b) {
		t.Errorf("the archives hold %q and %q", a, b)
	}
}

// blobDigests returns the sorted digests of an archive's blobs.
func blobDigests(t *testing.T, a *Archive) []string {
	t.Helper()
	var names []string
	for _, b := range a.layout.blobs {
		names = append(names, b.hex)
	}
	slices.Sort(names)
	var text strings.Builder
	if _, err := a.WriteTo(&text); err != nil {
		t.Fatal(err)
	}
	return names
}

func TestMissingOutputsNeedGo(t *testing.T) {
	m := newMachine(t)
	there := m.withoutGo(nil)
	spec := m.suiteSpec()
	_, err := MakeSuite(t.Context(), spec, there)
	if _, missing := errors.AsType[*ToolchainError](err); !missing || !strings.Contains(strings.Join(failure.Hints(err), "\n"), "bundle") {
		t.Errorf("err = %v, hints %q", err, failure.Hints(err))
	}
	_, err = MakeArchive(t.Context(), nodeimage.Spec{Arch: "amd64"}, []string{"registry.k8s.io/pause:3.10.2"}, there)
	if _, missing := errors.AsType[*ToolchainError](err); !missing {
		t.Errorf("err = %v", err)
	}
}

// TestOutputsOfAnotherRelease checks that outputs from a bundle written by another kluster release
// are used, even though their cache names differ.
func TestOutputsOfAnotherRelease(t *testing.T) {
	m := newMachine(t)
	kept := m.keep(t.TempDir())
	for i := range kept {
		kept[i].Name = cache.KindOf(kept[i].Name) + "-0123456789abcdef0123"
	}
	there := m.withoutGo(kept)
	got, err := MakeSuite(t.Context(), m.suiteSpec(), there)
	if err != nil || len(got.Parts) == 0 {
		t.Errorf("parts %v, err %v", got.Parts, err)
	}
	all, err := nodeimage.ConformanceImages(m.suiteSpec().Kubernetes)
	if err != nil {
		t.Fatal(err)
	}
	images, err := MakeArchive(t.Context(), nodeimage.Spec{Kubernetes: m.suiteSpec().Kubernetes, Arch: "amd64"}, []string{all[0].Ref}, there)
	if err != nil || len(images.Images()) != 1 {
		t.Errorf("images %v, err %v", images, err)
	}
	other := m.suiteSpec()
	other.Kubernetes = "v1.35.4"
	if _, err := MakeSuite(t.Context(), other, there); err == nil {
		t.Error("the suite of another version of Kubernetes was taken")
	}
}
