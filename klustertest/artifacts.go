package klustertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/internal/checkpoint"
)

const (
	artifactsVariable = "KLUSTER_ARTIFACTS"
	// The timeouts are separate, so that logs are still collected if the API server hangs.
	diffTimeout, logsTimeout = 30 * time.Second, 2 * time.Minute
)

// saveArtifacts logs what a failed test changed in the cluster, and saves that diff and the
// cluster's logs. Errors are logged but not fatal, so that they do not hide the test's own failure.
func saveArtifacts(ctx context.Context, t T, c *kluster.Cluster, parent string) {
	t.Helper()
	diff := diffOf(ctx, c)
	t.Logf("%s", diff)
	dir, err := artifactDir(parent, t.Name())
	if err != nil {
		t.Logf("could not save the logs of cluster %s: %v", c.Name(), err)
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logsTimeout)
	defer cancel()
	err = errors.Join(os.WriteFile(filepath.Join(dir, "diff.txt"), []byte(diff), 0o600), c.ExportLogs(ctx, filepath.Join(dir, "logs")))
	if err != nil {
		t.Logf("the diff and logs of cluster %s in %s are incomplete: %v", c.Name(), dir, err)
		return
	}
	t.Logf("saved the diff and logs of cluster %s to %s", c.Name(), dir)
}

func diffOf(ctx context.Context, c *kluster.Cluster) string {
	ctx, cancel := context.WithTimeout(ctx, diffTimeout)
	defer cancel()
	changes, err := c.Diff(ctx, checkpoint.Created)
	if err != nil {
		return fmt.Sprintf("could not list the changes in cluster %s: %v\n", c.Name(), err)
	}
	if len(changes) == 0 {
		return fmt.Sprintf("the test left no changes in cluster %s\n", c.Name())
	}
	var text strings.Builder
	fmt.Fprintf(&text, "the test left these changes in cluster %s:\n", c.Name())
	for _, change := range changes {
		fmt.Fprintln(&text, change)
	}
	return text.String()
}

var unsafeInFileName = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// artifactDir creates a directory that is named after a test.
func artifactDir(parent, test string) (string, error) {
	parent, err := filepath.Abs(cmp.Or(parent, os.Getenv(artifactsVariable), os.TempDir()))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", err
	}
	return os.MkdirTemp(parent, fmt.Sprintf("kluster-%.80s-", unsafeInFileName.ReplaceAllString(test, "-")))
}
