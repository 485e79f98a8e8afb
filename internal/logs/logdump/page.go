package logdump

import (
	_ "embed" // for the page template
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/logs/collect"
)

//go:embed assets/index.html.tmpl
var pageText string

var pageTemplate = template.Must(template.New("index").Funcs(template.FuncMap{"size": size}).Parse(pageText))

// page is the data for the HTML template.
type page struct {
	*Summary
	Pods   []*pagePod
	Groups []pageGroup
}

// pageGroup is a section of the HTML page. It lists the files exported from one machine or from the
// API server.
type pageGroup struct {
	Title string
	Node  *NodeSummary
	Files []collect.File
}

// page renders the summary as an HTML page with links to the exported files.
func (s *Summary) page(e *export) (string, error) {
	p := page{Summary: s, Pods: pagePods(e.api.pods, s.Files)}
	for i, n := range e.nodes {
		p.Groups = append(p.Groups, pageGroup{n.Name, &s.Nodes[i], below(s.Files, n.dir)})
	}
	if files := below(s.Files, apiDir); len(files) > 0 {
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

func size(bytes int) string {
	switch {
	case bytes < 1<<10:
		return fmt.Sprintf("%d B", bytes)
	case bytes < 1<<20:
		return fmt.Sprintf("%d KiB", bytes>>10)
	default:
		return fmt.Sprintf("%.1f MiB", float64(bytes)/(1<<20))
	}
}
