package nodeimage

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// lineEnds includes a bare CR, after which a comment would otherwise hide the pins that follow.
var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// ParsePins parses a value for Spec.Pins from text in sha256sum format. Each line holds a sha256
// followed by a URL or an image reference. Empty lines and comments are skipped.
func ParsePins(text string) (map[string]string, error) {
	pins, number := map[string]string{}, 0
	for line := range strings.Lines(lineEnds.Replace(text)) {
		number++
		f := strings.Fields(line)
		if len(f) == 0 || strings.HasPrefix(f[0], "#") {
			continue
		}
		sum := strings.TrimPrefix(strings.ToLower(f[0]), "sha256:")
		if len(f) != 2 || !SumForm.MatchString(sum) || !strings.Contains(f[1], "/") {
			return nil, fmt.Errorf("line %d: must be a sha256 followed by a URL or an image reference", number)
		}
		if other, twice := pins[f[1]]; twice && other != sum {
			return nil, fmt.Errorf("line %d: %s already has a different sha256", number, f[1])
		}
		pins[f[1]] = sum
	}
	return pins, nil
}

// Downloads returns the URLs and image references that can be pinned. Their parts in braces vary.
func (c *Catalog) Downloads() []string {
	templates := []string{c.Base}
	for _, release := range c.Releases {
		if !strings.Contains(release.URL, "{name}") {
			templates = append(templates, release.URL)
			continue
		}
		for _, comp := range slices.Concat(c.Components, c.Suite.Programs, c.Suite.Downloads) {
			if comp.Release == release.Name {
				templates = append(templates, strings.ReplaceAll(release.URL, "{name}", comp.Name))
			}
		}
	}

	for _, img := range slices.Concat(c.Images, c.CRI.Images) {
		templates = append(templates, img.Ref)
		if strings.Contains(img.Ref, "{kubernetes}") {
			templates = append(templates, path.Join(ciRegistry, path.Base(img.Ref)))
		}
	}
	return templates
}
