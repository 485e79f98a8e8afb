package cri

import (
	"regexp"
	"strings"
)

// startFailures match the lines in which the runtimes say why they do not serve CRI. containerd keeps running
// if only a CRI plugin fails, and the first such plugin has the cause.
var startFailures = regexp.MustCompile(`(?m)^(?:` +
	`containerd: .*|` +
	`failed to start daemon.*|unable to configure the Docker daemon.*|` +
	`.*level=fatal .*|` +
	`.*msg="failed to load plugin[^"]*".*io\.containerd\.(?:cri\.|grpc\.v1\.cri).*|` +
	`.*msg="failed to load plugin io\.containerd\.(?:cri\.|grpc\.v1\.cri).*` +
	`)$`)

var logPrefix = regexp.MustCompile(`^time="[^"]*" level=\w+ `)

// StartFailure returns the line of a runtime's log that says why it did not start, or "".
func StartFailure(log string) string {
	return strings.TrimSpace(logPrefix.ReplaceAllString(startFailures.FindString(log), ""))
}
