// Package kubeversion parses and resolves Kubernetes versions and version labels.
package kubeversion

import (
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// Oldest is the oldest minor version for which all releases are supported.
const Oldest = "v1.25"

// full matches a full version: a release, a pre-release or a CI build. Examples are v1.36.1,
// v1.38.0-rc.1, v1.38.0-alpha.0.123+0123456789abcd and v1.36.2-12+0123456789abcd.
var full = regexp.MustCompile(`^v1\.(\d{1,4})\.(\d{1,4})(-(alpha|beta|rc)\.\d+|-((alpha|beta|rc)\.\d+\.)?\d+\+[0-9a-f]{7,40})?$`)

// Normalize adds the leading "v" if it is missing. It also replaces "_" with "+", because image
// tags use "_" in place of "+".
func Normalize(version string) string {
	return "v" + strings.ReplaceAll(strings.TrimPrefix(version, "v"), "_", "+")
}

// Parse returns the minor and patch numbers of a full version, and false for anything else.
func Parse(version string) (minor, patch int, ok bool) {
	m := full.FindStringSubmatch(version)
	if m == nil || !semver.IsValid(version) {
		return 0, 0, false
	}
	minor, _ = strconv.Atoi(m[1])
	patch, _ = strconv.Atoi(m[2])
	return minor, patch, true
}

// Supported reports whether version is complete (v1.36.1, not v1.36) and not older than Oldest.
func Supported(version string) bool {
	_, _, ok := Parse(version)
	return ok && semver.Compare(semver.MajorMinor(version), Oldest) >= 0
}
