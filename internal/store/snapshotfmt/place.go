package snapshotfmt

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Place is where a snapshot is stored.
type Place int

// The places where a snapshot can be stored.
const (
	InEngine Place = iota
	InFile
	InRegistry
)

// namePattern excludes dots and slashes, so that a name is never mistaken for a file path.
var namePattern = regexp.MustCompile(`^[a-zA-Z0-9][-_a-zA-Z0-9]{0,99}$`)

// CheckName returns an error if name is not a valid snapshot name.
func CheckName(name string) error {
	if namePattern.MatchString(name) {
		return nil
	}
	return failure.New(fmt.Sprintf(`invalid snapshot name %q: must be up to 100 letters, digits, "-" or "_", starting with a letter or digit`, name), failure.Exit(failure.CodeUsage))
}

// PlaceOf classifies ref as NAME, REGISTRY/REPOSITORY:TAG or FILE, based only on its syntax.
func PlaceOf(ref string) Place {
	switch {
	case namePattern.MatchString(ref):
		return InEngine
	case provider.NamesRegistry(ref) && !strings.HasPrefix(ref, ".") && strings.Contains(path.Base(ref), ":"):
		return InRegistry
	}
	return InFile
}
