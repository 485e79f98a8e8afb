package internal

import (
	"go/parser"
	"go/token"
	"path"
	"strconv"
	"strings"
	"testing"
)

// TestNodeSourceIsComplete checks that every kluster package that the agent imports is embedded.
func TestNodeSourceIsComplete(t *testing.T) {
	const module = "github.com/kluster-project/kluster/"
	files := NodeSource()
	dirs := map[string]bool{}
	for name := range files {
		dirs[path.Dir(name)] = true
	}
	for name, text := range files {
		if !strings.HasSuffix(name, ".go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range file.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			if own, ok := strings.CutPrefix(imported, module); ok && !dirs[own] {
				t.Errorf("%s imports %s, which is not embedded", name, own)
			}
		}
	}
}
