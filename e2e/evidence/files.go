package evidence

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
)

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// dirName returns a portable directory name for a spec: a readable prefix plus a hash that makes
// it unique.
func dirName(spec string) string {
	const maxLen = 60
	words := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(spec), "-"), "-")
	words = strings.TrimSuffix(words[:min(len(words), maxLen)], "-")
	sum := sha256.Sum256([]byte(spec))
	return strings.TrimPrefix(fmt.Sprintf("%s-%x", words, sum[:4]), "-")
}
