package snapshot

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// Place is the kind of place that a snapshot lies in.
type Place int

// The places.
const (
	InEngine Place = iota
	InFile
	InRegistry
)

// namePattern has neither dots nor slashes, so that a name is never taken for a file.
var namePattern = regexp.MustCompile(`^[a-zA-Z0-9][-_a-zA-Z0-9]{0,99}$`)

// CheckName says why a snapshot cannot have a name, nil if it can.
func CheckName(name string) error {
	if namePattern.MatchString(name) {
		return nil
	}
	return failure.New(fmt.Sprintf(`%q is no name of a snapshot: it takes up to 100 letters, digits, "-" and "_"`, name), failure.Exit(failure.CodeUsage))
}

// PlaceOf tells NAME, REGISTRY/REPOSITORY:TAG and FILE apart, by their form alone.
func PlaceOf(ref string) Place {
	switch {
	case namePattern.MatchString(ref):
		return InEngine
	case provider.NamesRegistry(ref) && !strings.HasPrefix(ref, ".") && strings.Contains(path.Base(ref), ":"):
		return InRegistry
	}
	return InFile
}
