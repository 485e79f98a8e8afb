package kubeversion

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// labelForm matches kubeadm's version labels.
var labelForm = regexp.MustCompile(`^(ci/latest|latest|stable)(?:-(1(?:\.[1-9]\d{0,3})?))?$`)

// IsLabel reports whether request is a label such as "stable-1.30" or "ci/latest".
func IsLabel(request string) bool { return labelForm.MatchString(request) }

// Error means that the requested version does not resolve to a supported version.
type Error struct{ Message, Hint string }

func (e *Error) Error() string { return e.Message + " (" + e.Hint + ")" }

// ExitCode returns the exit status for invalid input.
func (e *Error) ExitCode() int { return failure.CodeUsage }

func unsupported(version string) error {
	return &Error{"Kubernetes " + version + " is not supported", "use " + Oldest + " or newer; kluster get versions lists the tested ones"}
}

// Lookup returns the version that a label such as "stable-1.30" points to.
type Lookup func(label string) (string, error)

// Resolve converts a request such as "v1.36" or "stable" to a full version. A minor version
// resolves to its newest patch in rows (the versions that kluster knows), or else to its latest
// stable release. An invalid request returns an *Error.
func Resolve(request string, rows []string, lookup Lookup) (string, error) {
	if m := labelForm.FindStringSubmatch(request); m != nil {
		if minor := "v" + m[2]; strings.Contains(minor, ".") && semver.Compare(minor, Oldest) < 0 {
			return "", unsupported(minor)
		}
		return lookup(request)
	}
	version := Normalize(strings.TrimPrefix(request, "ci/"))
	if slices.Contains(rows, version) || Supported(version) {
		return version, nil
	}
	if _, _, full := Parse(version); full {
		return "", unsupported(version)
	}
	label := "stable-" + strings.TrimPrefix(request, "v")
	if semver.MajorMinor(version) != version || !IsLabel(label) {
		return "", &Error{fmt.Sprintf("%.60q is not a Kubernetes version", request), "use a value such as v1.36.3, v1.36, stable, stable-1.36 or ci/latest"}
	}
	if row := NewestOfMinor(version, rows); row != "" {
		return row, nil
	}
	return Resolve(label, rows, lookup)
}

// NewestOfMinor returns the newest entry in rows that has the same major.minor as version, or "".
func NewestOfMinor(version string, rows []string) string {
	newest := ""
	for _, row := range rows {
		if semver.Prerelease(row) != "" {
			continue // it must not stand in for a final release
		}
		if semver.MajorMinor(row) == semver.MajorMinor(version) && semver.Compare(row, newest) > 0 {
			newest = row
		}
	}
	return newest
}

// Upstream returns a Lookup that reads the version markers on dl.k8s.io, as kubeadm does. The
// Lookup caches its results, so a label resolves to the same version throughout a command. It is
// not safe for concurrent use. For proxies, see download.Client.Proxies.
func Upstream(ctx context.Context, proxies func(context.Context) []map[string]string) Lookup {
	seen := map[string]string{}
	return func(label string) (version string, err error) {
		if seen[label] == "" {
			seen[label], err = readMarker(ctx, label, proxies)
		}
		return seen[label], err
	}
}

func readMarker(ctx context.Context, label string, proxies func(context.Context) []map[string]string) (string, error) {
	client, err := download.FromEnv(os.LookupEnv)
	if err != nil {
		return "", err
	}
	client.Proxies = proxies
	url := "https://dl.k8s.io/release/" + label + ".txt"
	if strings.HasPrefix(label, "ci/") {
		url = "https://dl.k8s.io/" + label + ".txt"
	}
	text, err := client.Text(ctx, url)
	if errors.Is(err, download.ErrNotFound) {
		return "", &Error{"Kubernetes " + label + " does not exist: " + url + " was not found", "kluster get versions lists the tested versions"}
	}
	if err != nil {
		return "", failure.With(fmt.Errorf("resolving Kubernetes version %s: %w", label, err),
			failure.Hint("specify a full version instead; kluster get versions lists the tested ones"))
	}
	version := strings.TrimSpace(string(text))
	if !Supported(version) {
		return "", fmt.Errorf("resolving Kubernetes version %s: %s contains %.60q, which is not a supported version", label, url, version)
	}
	return version, nil
}
