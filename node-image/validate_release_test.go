package nodeimage

import (
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

var fingerprintForm = regexp.MustCompile(`^[0-9A-F]{40}$`)

func TestValidateReleases(t *testing.T) {
	for text, want := range map[string]string{
		`{name: r, url: "https://x"}`: "needs a url, and checksums or sha256",
		`{name: r, url: "https://x", checksums: "https://x", signature: unsigned}`:                                     "signature must be",
		`{name: r, url: "https://x", checksums: "https://x", signature: clearsigned, keys: runc.asc}`:                  "needs fingerprints",
		`{name: r, url: "https://x", checksums: "https://x", signature: clearsigned, keys: no, fingerprints: [x]}`:     "keys: ",
		`{name: r, url: "https://x", checksums: "https://x", signature: "https://s", keys: no, fingerprints: [12345]}`: `"12345" is not a fingerprint`,
		`{name: r, url: "https://x", sha256: {v1/amd64: abc}}`:                                                         `"abc" is none`,
	} {
		if err := problemsIn("releases: [" + text + "]"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %q is not in: %v", text, want, err)
		}
	}
}

// check reports a problem if the release's downloads cannot be verified.
func (r *Release) check(p *problems) {
	if r.URL == "" || (r.Checksums == "" && len(r.SHA256) == 0) {
		p.add("release %s: needs a url, and checksums or sha256", r.Name)
	}
	for key, sum := range r.SHA256 {
		if !SumForm.MatchString(sum) {
			p.add("release %s: sha256 of %s: %q is none", r.Name, key, sum)
		}
	}
	if r.Signature == "" {
		return
	}
	if r.Signature != SignatureInside && !strings.Contains(r.Signature, "://") {
		p.add("release %s: signature must be %q, or the URL of a detached one", r.Name, SignatureInside)
	}
	r.checkKeys(p)
}

func (r *Release) checkKeys(p *problems) {
	if len(r.Fingerprints) == 0 {
		p.add("release %s: a signature needs fingerprints", r.Name)
	}
	for _, f := range r.Fingerprints {
		if !fingerprintForm.MatchString(f) {
			p.add("release %s: %q is not a fingerprint of 40 upper-case hexadecimal digits", r.Name, f)
		}
	}
	data, err := fs.ReadFile(configs.Keys(), r.Keys)
	if err == nil {
		_, err = Dearmor(string(data))
	}
	if err != nil {
		p.add("release %s: keys: %w", r.Name, err)
	}
}

func TestImageDigests(t *testing.T) {
	c, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]string{}
	for ref, sum := range c.ImageDigests {
		if !SumForm.MatchString(sum) || seen[sum] != "" {
			t.Errorf("%s: %q is not a sha256, or is also that of %q", ref, sum, seen[sum])
		}
		seen[sum] = ref
	}
}

func TestParsePins(t *testing.T) {
	a, b := strings.Repeat("a", 64), strings.Repeat("b", 64)
	got, err := ParsePins("\r\n# mine\r" + strings.ToUpper(a) + "  https://example.com/x\r\nsha256:" + b + "\texample.com/i:1")
	if err != nil || !maps.Equal(got, map[string]string{"https://example.com/x": a, "example.com/i:1": b}) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, bad := range []string{a, a[1:] + " a/b", a + " kubelet", "a/b " + a, a + " a/b c", b + " a/first"} {
		if _, err := ParsePins(a + " a/first\n" + bad); err == nil || !strings.HasPrefix(err.Error(), "line 2: ") {
			t.Errorf("%q: got %v", bad, err)
		}
	}
}

func TestEveryDownloadOfADefaultCreateIsPinned(t *testing.T) {
	for _, arch := range []string{"amd64", "arm64"} {
		recipe := mustResolve(t, Spec{Arch: arch, Source: SourceRelease, Runtimes: cri.Names(), Conformance: true})
		for _, p := range recipe.Programs {
			if p.Kind == KindRelease && p.Digest == "" {
				t.Errorf("got no digest for %s, want a pin in releases.yaml", p.URL)
			}
		}
		for _, img := range append(recipe.Images, recipe.Base) {
			if img.Digest == "" {
				t.Errorf("got no digest for %s, want a pin in releases.yaml", img.Ref)
			}
		}
	}
}

func TestEveryConformanceImageIsPinned(t *testing.T) {
	c, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range c.Kubernetes {
		images, _ := c.ConformanceImages(k) // not every version has them
		for _, img := range images {
			if c.ImageDigests[img.Ref] == "" {
				t.Errorf("%s: got no digest for %s, want a pin in releases.yaml", k.Version, img.Ref)
			}
		}
	}
}

func TestPinsOfTheDefaultSuite(t *testing.T) {
	for _, os := range []string{"linux", "darwin"} {
		x, err := Begin(t.Context(), Spec{OS: os, Arch: "arm64", Source: SourceRelease}, Env{})
		if err != nil {
			t.Fatal(err)
		}
		for _, comp := range slices.Concat(x.C.Suite.Programs, x.C.Suite.Downloads) {
			hasPublicChecksum := comp.Release != "kubernetes-test"
			if err := x.pin(comp).Validate(); hasPublicChecksum && err != nil {
				t.Errorf("%s for %s: got %v, want a pin in releases.yaml", comp.Name, os, err)
			}
		}
	}
}
