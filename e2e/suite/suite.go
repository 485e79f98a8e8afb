// Package suite keeps released names compiling. It is not meant for use outside kluster.
//
// Deprecated: kluster runs upstream's e2e.test and has no TestMain of its own.
package suite

// TimingsEnv is an environment variable that kluster does not set.
const TimingsEnv = "KLUSTER_E2E_TIMINGS"

// SourceFor returns no files.
func SourceFor(string) map[string][]byte { return nil }
