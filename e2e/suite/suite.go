// Package suite embeds the source of a TestMain function for the Kubernetes e2e test packages. The
// resulting binary runs the same unmodified specs as upstream's e2e.test. It also notifies the
// runner when each spec starts, fails and ends (package event), and starts the longest specs first.
//
// The source is compiled with "go test -c" in a module that requires k8s.io/kubernetes. kluster's
// module lacks that dependency, so the source is in _kubernetes, which the go tool ignores.
package suite

import (
	"embed"
	"path"

	"golang.org/x/mod/semver"
)

// TimingsEnv is the environment variable that holds the path of a JSON file. The file maps each
// selected spec to its expected duration in seconds. The suite uses it to start the longest specs
// first, and to avoid constructing most of the specs that are not selected.
const TimingsEnv = "KLUSTER_E2E_TIMINGS"

const sourceDir = "_kubernetes"

//go:embed _kubernetes/*.go
var files embed.FS

// Version-specific source files. A file is included for Kubernetes versions >= since[file] and
// < before[file].
var (
	since = map[string]string{
		"invariants_test.go": "v1.35.0",
		"order_test.go":      "v1.35.0", // needs Ginkgo spec priorities
		"logcheck_test.go":   "v1.36.0",
		"specs137_test.go":   "v1.37.0",
	}
	before = map[string]string{"specs136_test.go": "v1.37.0"}
)

// SourceFor returns the test files of the TestMain package, keyed by file name. The argument is a
// Kubernetes version such as "v1.36.3".
func SourceFor(kubernetes string) map[string][]byte {
	source := map[string][]byte{}
	entries, _ := files.ReadDir(sourceDir) // reading embedded files cannot fail
	for _, e := range entries {
		first, end := since[e.Name()], before[e.Name()]
		if (first == "" || semver.Compare(kubernetes, first) >= 0) && (end == "" || semver.Compare(kubernetes, end) < 0) {
			source[e.Name()], _ = files.ReadFile(path.Join(sourceDir, e.Name()))
		}
	}
	return source
}
