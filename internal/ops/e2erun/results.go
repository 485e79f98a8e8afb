package e2erun

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
)

// Report files, written next to report.json.
const (
	JUnitFile    = "junit.xml"
	HTMLFile     = "report.html"
	MarkdownFile = "summary.md"
)

// writeReports writes a report to dir in every format.
func writeReports(dir string, r *report.Report) error {
	var page bytes.Buffer
	if err := errors.Join(r.Write(dir), r.WriteHTML(&page, os.DirFS(dir))); err != nil {
		return err
	}
	return writeFiles(dir, map[string]string{JUnitFile: r.JUnit(), HTMLFile: page.String(), MarkdownFile: r.Markdown()})
}

// addCauses gives each failed attempt the most likely cause in its evidence, which is below dir.
func addCauses(r *report.Report, dir string) {
	for _, spec := range r.Specs {
		for i, attempt := range spec.Attempts {
			if attempt.Evidence == "" {
				continue
			}
			summary, err := logdump.ReadSummary(filepath.Join(dir, filepath.FromSlash(attempt.Evidence)))
			if err != nil || len(summary.Causes) == 0 {
				continue // the report has an incident if the evidence could not be saved
			}
			spec.Attempts[i].Cause = describeFirst(summary.Causes)
		}
	}
}

// describeFirst describes the first cause. A parallel run keeps a small host overloaded, so that
// alone must not hide the next one.
func describeFirst(causes []diagnose.Cause) string {
	first := causes[0]
	if first.Kind == diagnose.KindOverload && len(causes) > 1 {
		return describeFirst(causes[1:]) + "; also, " + first.Said()
	}
	if first.Line == "" {
		return first.Said()
	}
	return first.Said() + "; log line: " + first.Line
}

// writeFiles writes files, a map from name to content, to dir.
func writeFiles(dir string, files map[string]string) error {
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return fmt.Errorf("writing report: %w", err)
		}
	}
	return nil
}
