package report

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io"
	"io/fs"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// Size limits in bytes that keep the page fast to open. The JSON report and the diagnostic files
// have the full text.
const (
	pageBudget   = 12 << 20 // total for spec output and inlined diagnostic files
	pageMessage  = 16 << 10 // one message
	pageOutput   = 32 << 10 // the output of one attempt
	pageEvidence = 16 << 10 // one inlined evidence file
)

//go:embed assets
var assets embed.FS

var pages = template.Must(template.New("").Funcs(template.FuncMap{
	"script": func() (template.JS, error) { text, err := asset("page.js"); return template.JS(text), err },
	"style":  func() (template.CSS, error) { text, err := asset("page.css"); return template.CSS(text), err },
	"mark":   func(s State) string { return mark[s] },
	"words":  State.Words,
	"short":  shortSeconds,
	"join":   strings.Join,
	"ratio":  ratioText,
}).ParseFS(assets, "assets/*.tmpl"))

func asset(name string) (string, error) {
	text, err := assets.ReadFile("assets/" + name)
	return string(text), err
}

func shortSeconds(s float64) string { return status.Short(time.Duration(s * float64(time.Second))) }

// WriteHTML writes the report as a self-contained HTML page that needs no network access. The page
// links to the diagnostic files of failed specs and inlines the small ones. The evidence argument
// is the report directory, which holds those files and the page; it may be nil.
func (r *Report) WriteHTML(w io.Writer, evidence fs.FS) error {
	return writePage(w, "report.html.tmpl", newPage(r, evidence))
}

func writePage(w io.Writer, name string, data any) error {
	var b bytes.Buffer
	if err := pages.ExecuteTemplate(&b, name, data); err != nil {
		return fmt.Errorf("writing HTML: %w", err)
	}
	if _, err := b.WriteTo(w); err != nil {
		return fmt.Errorf("writing HTML: %w", err)
	}
	return nil
}
