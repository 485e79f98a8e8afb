package nodeimage

import (
	"fmt"
	"strings"
)

// ParsePins parses a value for Spec.Pins from text in sha256sum format. Each line holds a sha256
// followed by a URL or an image reference. Empty lines and comments are skipped.
func ParsePins(text string) (map[string]string, error) {
	pins, number := map[string]string{}, 0
	for line := range strings.Lines(strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n").Replace(text)) {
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
