package nodeimages

import (
	"fmt"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// PinsVariable is the environment variable that holds the path of a checksum file. The file's
// checksums extend or override the built-in checksums.
const PinsVariable = "KLUSTER_PINS"

// ReadPins returns the user's checksums, by URL or image reference.
func ReadPins(lookupEnv func(string) (string, bool)) (map[string]string, error) {
	file, _ := lookupEnv(PinsVariable)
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

// CheckPins reads the user's pins, and refuses those that match nothing that kluster can download. A pin for
// another version or architecture, or for a server archive, is not a mistake, because one file may serve many clusters.
func CheckPins(env *cluster.Env) error {
	pins, err := ReadPins(envLookup(env))
	if err != nil {
		return err
	}
	if len(pins) == 0 {
		return nil
	}
	templates, err := downloadTemplates()
	if err != nil {
		return err
	}

	downloads := patternOf(templates)
	var unused []string
	for _, ref := range slices.Sorted(maps.Keys(pins)) {
		if !downloads.MatchString(ref) && !mayBeServerArchive(ref, templates) {
			unused = append(unused, ref)
		}
	}
	if len(unused) == 0 {
		return nil
	}
	return failure.New(fmt.Sprintf("%s: no download matches %s", PinsVariable, strings.Join(unused, ", ")),
		failure.Hint("use upstream's full URL, or the full image reference with its tag"), failure.Exit(failure.CodeUsage))
}

// downloadTemplates returns the URLs and image references of everything that can be pinned. Their parts in braces vary.
func downloadTemplates() ([]string, error) {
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
			if file.URL != "" {
				templates = append(templates, file.URL)
			}
		}
	}
	return templates, nil
}

func patternOf(templates []string) *regexp.Regexp {
	var patterns []string
	for _, template := range templates {
		patterns = append(patterns, placeholder.ReplaceAllString(regexp.QuoteMeta(template), `[^/]*`))
	}
	return regexp.MustCompile("^(?:" + strings.Join(patterns, "|") + ")$")
}

// mayBeServerArchive tells a server archive, which can have any URL, from a misspelled download.
func mayBeServerArchive(ref string, templates []string) bool {
	u, err := url.Parse(ref)
	if err != nil || u.Host == "" || !slices.Contains([]string{".gz", ".tgz"}, path.Ext(u.Path)) {
		return false
	}
	if strings.HasPrefix(path.Base(u.Path), "kubernetes-server") {
		return true
	}
	return !slices.ContainsFunc(templates, func(template string) bool {
		fixed, _, _ := strings.Cut(template, "{")
		return strings.HasPrefix(ref, fixed)
	})
}

// placeholder matches a name in braces, after regexp.QuoteMeta.
var placeholder = regexp.MustCompile(`\\\{[a-z-]+\\\}`)
