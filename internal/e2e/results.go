package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/e2e/report"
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

// writeFiles writes files, a map from name to content, to dir.
func writeFiles(dir string, files map[string]string) error {
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			return fmt.Errorf("writing report: %w", err)
		}
	}
	return nil
}
