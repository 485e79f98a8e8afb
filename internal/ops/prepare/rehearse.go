package prepare

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/cluster"
)

// Rehearse renders the local charts without a cluster, and rejects broken ones.
// It returns a note for each that it cannot check.
func (j *Job) Rehearse(ctx context.Context, kubernetesVersion string) (unchecked []string, err error) {
	for _, chart := range allCharts(j.spec) {
		obstacle, err := j.rehearseChart(ctx, chart, kubernetesVersion)
		if err != nil {
			return nil, &cluster.InputError{Err: fmt.Errorf("rendering chart %s: %w", chart.Name, err)}
		}
		if obstacle != "" {
			unchecked = append(unchecked, "did not check chart "+chart.Name+": "+obstacle)
		}
	}
	return unchecked, nil
}

// rehearseChart returns the reason why it cannot check a chart, if there is one.
func (j *Job) rehearseChart(ctx context.Context, chart v1alpha1.Chart, kubernetesVersion string) (obstacle string, err error) {
	for _, file := range chart.ValuesFiles {
		text, err := input.Manifest.ReadFile(file)
		if err != nil {
			return "", err
		}
		if err := yaml.Unmarshal(text, new(map[string]any)); err != nil {
			return "", fmt.Errorf("parsing %s: %w", file, err)
		}
	}
	if !filepath.IsAbs(chart.Chart) {
		return "it would have to be downloaded", nil
	}

	args := []string{"template"}
	if kubernetesVersion != "" {
		args = append(args, "--kube-version="+kubernetesVersion)
	}
	_, err = j.runHelm(ctx, helmCall{args: slices.Concat(args, chartArgs(chart)), stdin: string(chart.Values)})
	switch {
	case err == nil:
		return "", nil
	case strings.Contains(err.Error(), "unknown flag") && len(chart.Args) > 0:
		return "helm template does not take its args: " + err.Error(), nil
	case templateFailed.MatchString(err.Error()) && asksCluster(chart.Chart):
		return "it reads from the cluster, and fails without one: " + err.Error(), nil
	}
	return "", err
}

var (
	templateFailed = regexp.MustCompile(`execution error at|executing "`)
	clusterQuery   = regexp.MustCompile(`\blookup\s+["$.(]|\.Capabilities\.APIVersions`)
)

// asksCluster reports whether the templates in a chart's directory or archive depend on the cluster.
func asksCluster(chart string) bool {
	found := false
	// Helm has read these files, so an error can only be a race.
	chart, _ = filepath.EvalSymlinks(chart)
	_ = filepath.WalkDir(chart, func(path string, _ fs.DirEntry, _ error) error {
		text, _ := input.ManifestPart.ReadFile(path)
		if archive, err := gzip.NewReader(bytes.NewReader(text)); err == nil {
			text, _ = input.ManifestPart.Read(archive)
		}
		found = found || clusterQuery.Match(text)
		return nil
	})
	return found
}
