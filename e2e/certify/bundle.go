package certify

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"github.com/moby/sys/atomicwriter"
	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Bundle holds the inputs of a certification bundle.
type Bundle struct {
	Report  *report.Report
	Product Product
	// Required lists all conformance specs of the cluster's Kubernetes release.
	Required []string
	// Log and JUnit are the paths of the unmodified files that the suite wrote.
	Log, JUnit string
	// Commands lists the commands that reproduce the run, for the README.
	Commands []string
}

// Submission describes where to submit a bundle.
type Submission struct {
	Release string // v1.36
	Folder  string // directory in the cncf/k8s-conformance repository
	Title   string // pull request title
}

//go:embed README.md.tmpl
var readmeText string

var readme = template.Must(template.New("").Funcs(template.FuncMap{"cell": cell}).Parse(readmeText))

// cell escapes text for use in a Markdown table cell.
func cell(text string) string {
	return strings.NewReplacer("|", `\|`, "\n", " ", "<", "&lt;").Replace(text)
}

// Write writes the bundle to dir, which must be new, be empty or hold an earlier bundle. If the run
// does not qualify for certification, Write returns a *refusal and writes nothing.
func (b Bundle) Write(dir string) (Submission, error) {
	s := b.submission()
	var r reasons
	checkRun(&r, b.Report, b.Required)
	b.Product.check(&r)
	if err := r.err(); err != nil {
		return s, failure.With(err, failure.Hint("the report is still valid; only certification has these extra requirements"))
	}
	content, err := b.content(s)
	if err != nil {
		return s, fmt.Errorf("writing certification bundle: %w", err)
	}
	checkJUnit(&r, content[JUnitFile], b.Required)
	checkLog(&r, string(content[logFile]), len(b.Required))
	if err := r.err(); err != nil {
		return s, err
	}
	if err := CheckDir(dir); err != nil {
		return s, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return s, fmt.Errorf("writing certification bundle: %w", err)
	}
	for name, data := range content {
		if err := atomicwriter.WriteFile(filepath.Join(dir, name), data, 0o644); err != nil {
			return s, fmt.Errorf("writing certification bundle: %w", err)
		}
	}
	return s, nil
}

// CheckDir returns an error unless dir is new, is empty or holds an earlier bundle.
func CheckDir(dir string) error {
	usage := []failure.Option{failure.Exit(failure.CodeUsage), failure.Hint("use a new or empty directory")}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return failure.With(fmt.Errorf("cannot write certification bundle: %w", err), usage...)
	}
	others := xslices.Filter(xslices.Map(entries, os.DirEntry.Name), func(name string) bool { return !slices.Contains(files, name) })
	if len(others) > 0 {
		return failure.New(fmt.Sprintf("cannot write certification bundle: %s contains other files (%s)", dir, strings.Join(others, ", ")), usage...)
	}
	return nil
}

func (b Bundle) submission() Submission {
	var s Submission
	if v := b.Report.Versions(); len(v) > 0 {
		s.Release = release(v[0])
	}
	s.Folder = s.Release + "/" + b.Product.dirName()
	s.Title = "Conformance results for " + s.Folder
	return s
}

func (b Bundle) content(s Submission) (map[string][]byte, error) {
	log, err := os.ReadFile(b.Log)
	if err != nil {
		return nil, err
	}
	junit, err := os.ReadFile(b.JUnit)
	if err != nil {
		return nil, err
	}
	product, err := yaml.Marshal(b.Product)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	if err := readme.Execute(&text, readmeData{b, s, b.Report.Summarize(), b.Report.Clusters[0], int(b.Report.Wall().Minutes() + .5)}); err != nil {
		return nil, err
	}
	return map[string][]byte{readmeFile: text.Bytes(), productFile: product, logFile: log, JUnitFile: junit}, nil
}

type readmeData struct {
	Bundle
	Submission
	Summary report.Summary
	Cluster report.Cluster
	Minutes int
}
