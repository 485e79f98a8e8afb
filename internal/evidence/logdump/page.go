package logdump

import (
	"crypto/sha256"
	_ "embed" // for the page template
	"encoding/base64"
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

var (
	//go:embed assets/index.html.tmpl
	pageText string
	//go:embed assets/filter.js
	pageScript string
)

var pageTemplate = template.Must(template.New("index").Funcs(template.FuncMap{
	"size":   func(bytes int) string { return status.Size(int64(bytes)) },
	"script": func() template.JS { return template.JS(pageScript) },
	// The page's Content-Security-Policy lets only this script run.
	"scriptHash": func() string {
		sum := sha256.Sum256([]byte(pageScript))
		return base64.StdEncoding.EncodeToString(sum[:])
	},
}).Parse(pageText))

// page is the data for the HTML template.
type page struct {
	*Summary
	// Excerpts has the lines around each cause.
	Excerpts [][]excerptLine
	Timeline []diagnose.Moment
	Pods     []*pagePod
	Groups   []pageGroup
}

// pageGroup is a section of the HTML page. It lists the files exported from one machine or from the
// API server.
type pageGroup struct {
	Title string
	Node  *NodeSummary
	Files []collect.File
}

// Title names what failed, if that is known.
func (p *page) Title() string {
	first, _, _ := strings.Cut(p.Failure, "\n")
	if first == "" {
		return "Logs of cluster " + p.Cluster
	}
	return "Failed " + encode.Clip(encode.OneLine(first), 120)
}

// Namespaces returns the choices of the page's filter.
func (p *page) Namespaces() []string {
	all := slices.Concat(
		xslices.Map(p.Timeline, func(m diagnose.Moment) string { return m.Namespace }),
		xslices.Map(p.Pods, func(pod *pagePod) string { return pod.Namespace }))
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(namespace string) bool { return namespace == "" })
}

// render renders the summary as an HTML page with links to the exported files.
func (p *page) render(e *export) (string, error) {
	p.Pods = pagePods(e.api.Pods, diagnose.UsersPods(e.api.Objects), p.Files)
	for i, n := range e.nodes {
		p.Groups = append(p.Groups, pageGroup{n.Name, &p.Nodes[i], below(p.Files, n.dir)})
	}
	if files := below(p.Files, apiDir); len(files) > 0 {
		p.Groups = append(p.Groups, pageGroup{"API objects", nil, files})
	}
	var b strings.Builder
	if err := pageTemplate.Execute(&b, p); err != nil {
		return "", fmt.Errorf("rendering index.html: %w", err)
	}
	return b.String(), nil
}

func below(files []collect.File, dir string) []collect.File {
	return slices.DeleteFunc(slices.Clone(files), func(f collect.File) bool { return !strings.HasPrefix(f.Name, dir+"/") })
}
