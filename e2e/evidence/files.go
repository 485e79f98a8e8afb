package evidence

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
)

// Evidence size limits, in bytes.
const (
	maxFolderSize = 24 << 20
	maxFileSize   = 2 << 20
	maxLogSize    = 256 << 10
)

var notInNames = regexp.MustCompile(`[^a-z0-9]+`)

// folderName returns a portable directory name for a spec: a readable prefix plus a hash that makes
// it unique.
func folderName(spec string) string {
	const most = 60
	words := strings.Trim(notInNames.ReplaceAllString(strings.ToLower(spec), "-"), "-")
	words = strings.TrimSuffix(words[:min(len(words), most)], "-")
	sum := sha256.Sum256([]byte(spec))
	return strings.TrimPrefix(fmt.Sprintf("%s-%x", words, sum[:4]), "-")
}
