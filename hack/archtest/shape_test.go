package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// TestNoPackagesDifferOnlyByAPlural guards against importing the wrong package. It ignores the
// suites, which have only test files and cannot be imported.
func TestNoPackagesDifferOnlyByAPlural(t *testing.T) {
	byName := map[string]string{}
	for dir, p := range packages(t) {
		if len(p.GoFiles) > 0 {
			byName[path.Base(dir)] = dir
		}
	}
	for name, dir := range byName {
		for _, plural := range []string{name + "s", name + "es", strings.TrimSuffix(name, "y") + "ies"} {
			if other, ok := byName[plural]; ok {
				t.Errorf("%s and %s differ only by a plural", dir, other)
			}
		}
	}
}

func TestInterfacesAreSmall(t *testing.T) {
	const most = 15
	for dir, p := range packages(t) {
		if !within(dir, "internal") {
			continue
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(file) {
				if i, ok := n.(*ast.InterfaceType); ok && len(i.Methods.List) > most {
					t.Errorf("%s/%s has an interface of %d methods; the limit is %d", dir, name, len(i.Methods.List), most)
				}
			}
		}
	}
}
