package kubeversion

import (
	"errors"
	"fmt"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/download"
)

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

// Substitution returns the warning to show when a substitute replaces the requested version.
func Substitution(version, substitute string, reason any) string {
	return fmt.Sprintf("WARNING: using Kubernetes %s instead of %s: %v", substitute, version, reason)
}

// OrSubstitute calls the get function with the requested version. If that version is not available
// upstream and a substitute is given, it warns and tries again with the substitute. It returns the
// version that it used.
func OrSubstitute(version, substitute string, warn func(string, ...any), get func(version string) error) (string, error) {
	err := get(version)
	if substitute == "" || substitute == version || !errors.Is(err, download.ErrUnavailable) {
		return version, err
	}
	warn("%s", Substitution(version, substitute, err))
	return substitute, get(substitute)
}
