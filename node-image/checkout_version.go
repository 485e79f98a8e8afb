package nodeimage

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/kubeversion"
)

// describe derives the checkout's version from git tags, as the Kubernetes build does. A shallow clone
// has none, so it gets the minor version that its source declares. Otherwise, the version stays empty.
func (c *checkout) describe(ctx context.Context) error {
	var out strings.Builder
	err := git(ctx, c.Dir, &out, "describe", "--tags", "--match=v*", "--abbrev=14", "HEAD")
	if ctx.Err() != nil || errors.As(err, new(*HostError)) {
		return err
	}
	if err == nil {
		c.version = DescribedVersion(strings.TrimSpace(out.String()), c.changed)
	}
	if c.version != "" {
		return nil
	}

	if minor := kubeversion.DeclaredIn(filepath.Join(c.Dir, "staging/src", kubeversion.Package)); minor != "" {
		c.version = minor + ".0+" + c.commit[:14]
	}
	return nil
}

// distance matches the suffix that "git describe" adds for commits after the tag.
var distance = regexp.MustCompile(`-([0-9]+)-g([0-9a-f]{14})$`)

// DescribedVersion converts "git describe" output to a semantic version:
// "v1.36.3-5-g0123456789abcd" becomes "v1.36.3-5+0123456789abcd", and "v1.37.0-alpha.1-5-g..."
// becomes "v1.37.0-alpha.1.5+...". It returns "" if the result is not a valid version.
func DescribedVersion(text string, changed bool) string {
	tag, rest := text, ""
	if m := distance.FindStringSubmatch(text); m != nil {
		tag = strings.TrimSuffix(text, m[0])
		join := "-"
		if strings.Contains(tag, "-") {
			join = "."
		}
		rest = join + m[1] + "+" + m[2]
	}
	version := tag + rest
	if changed {
		version += "-dirty"
	}
	if !semver.IsValid(version) {
		return ""
	}
	return version
}

// entryFor returns the row of the Kubernetes version table that matches the checkout's minor
// version. If the checkout is newer than every row, it returns the newest row.
func (c *Catalog) entryFor(tree *checkout) (KubernetesVersion, error) {
	if tree.version == "" {
		return KubernetesVersion{}, &SpecError{"source", fmt.Sprintf("cannot determine the Kubernetes version of %s, which has no version tags; "+
			"fetch them (git fetch --tags, with --unshallow in a shallow clone), or specify --kubernetes-version", tree.Dir)}
	}
	want := semver.MajorMinor(tree.version)
	for _, k := range c.Kubernetes {
		if semver.MajorMinor(k.Version) == want {
			return k, nil
		}
	}
	newest := slices.MaxFunc(c.Kubernetes, func(a, b KubernetesVersion) int { return semver.Compare(a.Version, b.Version) })
	if semver.Compare(want, newest.Version) > 0 {
		return newest, nil
	}
	return KubernetesVersion{}, &SpecError{"source", fmt.Sprintf("the checkout is Kubernetes %s, whose etcd and CoreDNS versions are unknown; known Kubernetes versions: %s",
		want, strings.Join(c.Versions(), ", "))}
}
