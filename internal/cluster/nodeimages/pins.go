package nodeimages

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// PinsVariable is the environment variable that holds the path of a checksum file. The file's
// checksums extend or override the built-in checksums.
const PinsVariable = "KLUSTER_PINS"

func loadPins(env *cluster.Env) (map[string]string, error) {
	file, _ := envLookup(env)(PinsVariable)
	if file == "" {
		return nil, nil
	}
	text, err := input.Pins.ReadFile(file)
	if err != nil {
		return nil, failure.With(fmt.Errorf("reading %s: %w", PinsVariable, err), failure.Exit(failure.CodeUsage))
	}
	pins, err := nodeimage.ParsePins(string(text))
	if err != nil {
		return nil, failure.With(fmt.Errorf("reading %s: %s: %w", PinsVariable, file, err), failure.Exit(failure.CodeUsage))
	}
	return pins, nil
}

// CheckPins reads the user's pins, and warns of those that match nothing that kluster can download. A pin for
// another version or architecture is not a mistake, because one file may serve many clusters.
func CheckPins(env *cluster.Env) error {
	pins, err := loadPins(env)
	if err != nil {
		return err
	}
	if len(pins) == 0 {
		return nil
	}
	downloads, err := downloadPatterns()
	if err != nil {
		return err
	}

	for _, ref := range slices.Sorted(maps.Keys(pins)) {
		if !slices.ContainsFunc(downloads, func(pattern *regexp.Regexp) bool { return pattern.MatchString(ref) }) {
			env.Reporter.Note("warning: %s: %s matches no download; use upstream's full URL, or the full image reference with its tag", PinsVariable, ref)
		}
	}
	return nil
}

// downloadPatterns matches the URLs and image references of everything that can be pinned.
func downloadPatterns() ([]*regexp.Regexp, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	addons, err := addonspec.Load()
	if err != nil {
		return nil, err
	}
	templates := catalog.Downloads()
	for _, addon := range addons.All() {
		for _, file := range addon.Files {
			templates = append(templates, file.URL) // no pin matches an empty one
		}
	}

	var patterns []*regexp.Regexp
	for _, template := range templates {
		patterns = append(patterns, regexp.MustCompile("^"+placeholder.ReplaceAllString(regexp.QuoteMeta(template), `[^/]*`)+"$"))
	}
	return patterns, nil
}

// placeholder matches a name in braces, after regexp.QuoteMeta.
var placeholder = regexp.MustCompile(`\\\{[a-z-]+\\\}`)
