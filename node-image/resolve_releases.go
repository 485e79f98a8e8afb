package nodeimage

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
)

// Published reports whether a component is downloaded rather than compiled. A component with no
// checksum to verify is compiled, unless Release.Required is set.
func (x *Resolver) Published(comp Component) bool {
	if !x.downloads() || comp.Release == "" || x.fromTree(x.C.Graph(comp.Graph)) {
		return false
	}
	rel := x.C.Release(comp.Release)
	return !slices.Contains(x.Spec.Unavailable, x.expandRelease(rel.URL, comp)) && (rel.Required || rel.Checksums != "" || x.pin(comp) != "")
}

// URLs returns the upstream download URLs of the given components.
func (x *Resolver) URLs(comps []Component) []string {
	var urls []string
	for _, comp := range comps {
		urls = append(urls, x.expandRelease(x.C.Release(comp.Release).URL, comp))
	}
	return urls
}

func (x *Resolver) downloads() bool {
	return x.Spec.Source == SourceRelease || x.Spec.Source == SourceAuto
}

func (x *Resolver) releaseVersion(comp Component) string {
	return cmp.Or(x.C.Release(comp.Release).Version, x.versionOf(comp))
}

func (x *Resolver) expandRelease(s string, comp Component) string {
	s = strings.ReplaceAll(s, "{url}", x.C.Release(comp.Release).URL)
	return x.Expand(s, comp.Name, x.releaseVersion(comp))
}

// pin returns the pinned digest of a component's release, or "".
func (x *Resolver) pin(comp Component) digest.Digest {
	rel := x.C.Release(comp.Release)
	if sum := x.Spec.Pins[x.expandRelease(rel.URL, comp)]; sum != "" {
		return digest.NewDigestFromEncoded(digest.SHA256, sum)
	}

	platform := x.Spec.Arch
	if x.Spec.OS != "" {
		platform = x.Spec.OS + "-" + platform
	}
	return rel.pin(x.releaseVersion(comp), platform, comp.Name)
}

// release configures p to be downloaded. The download is verified against its pinned checksum. If
// no checksum is pinned, upstream's checksum file is used instead.
func (x *Resolver) release(p *Program, comp Component) error {
	rel := x.C.Release(comp.Release)
	p.Kind, p.Version = KindRelease, x.releaseVersion(comp)
	p.URL, p.Member = x.expandRelease(rel.URL, comp), x.expandRelease(cmp.Or(comp.Member, rel.Member), comp)
	if pin := x.pin(comp); pin != "" {
		p.Digest = pin.String()
		p.Source = fmt.Sprintf("release %s (%s pinned)", p.URL, pin.Algorithm())
		return nil
	}
	if rel.Checksums == "" {
		return Unpinned(p)
	}
	p.Sums = &SumFile{URL: x.expandRelease(rel.Checksums, comp), Signature: x.expandRelease(rel.Signature, comp), Fingerprints: rel.Fingerprints}
	p.Source = "release " + p.URL + " (" + p.Sums.trust() + ")"
	if rel.Signature == "" {
		return nil
	}
	var err error
	if p.Sums.Armored, err = fs.ReadFile(x.R.Env.Keys, rel.Keys); err != nil {
		return fmt.Errorf("reading the keys of %s: %w", comp.Release, err)
	}
	p.Sums.Keys = DigestOf(p.Sums.Armored)
	return nil
}

// Unpinned returns the error for a download that has no checksum to verify it against.
func Unpinned(prog *Program) error {
	return &SpecError{"source", fmt.Sprintf("cannot verify the release of %s %s: it has neither a pinned sha256 nor a checksum file; compile it (--source modules) or supply your own (--component %s=PATH)",
		prog.Name, prog.Version, prog.Name)}
}

// channel returns the dl.k8s.io directory for a version. A version with a "+" suffix is a CI build.
func channel(version string) string {
	if strings.Contains(version, "+") {
		return ciChannel
	}
	return "release"
}

const ciChannel = "ci"

// Exe returns the file name extension of executables on an operating system.
func Exe(goos string) string {
	if goos == "windows" {
		return ".exe"
	}
	return ""
}
