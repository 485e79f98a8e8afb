//go:build lint

package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// declarations holds what a package's source says about its types.
type declarations struct {
	// comments is keyed by "TYPE.FIELD".
	comments map[string]string
	// values lists the string constants of each type.
	values map[string][]string
}

// readDeclarations reads one of kluster's packages. The result is empty for any other.
func readDeclarations(t *testing.T, pkg string) *declarations {
	t.Helper()
	d := &declarations{comments: map[string]string{}, values: map[string][]string{}}
	files, _ := filepath.Glob(filepath.Join(root, strings.TrimPrefix(pkg, module), "*.go"))
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			switch spec := node.(type) {
			case *ast.TypeSpec:
				d.addComments(spec)
			case *ast.ValueSpec:
				d.addValue(spec)
			}
		}
	}
	return d
}

func (d *declarations) addComments(spec *ast.TypeSpec) {
	declared, isStruct := spec.Type.(*ast.StructType)
	if !isStruct {
		return
	}
	for _, field := range declared.Fields.List {
		for _, name := range field.Names {
			d.comments[spec.Name.Name+"."+name.Name] = field.Doc.Text() + field.Comment.Text()
		}
	}
}

func (d *declarations) addValue(spec *ast.ValueSpec) {
	kind, isTyped := spec.Type.(*ast.Ident)
	if !isTyped || len(spec.Values) != 1 {
		return
	}
	if literal, isLiteral := spec.Values[0].(*ast.BasicLit); isLiteral {
		if value, _ := strconv.Unquote(literal.Value); value != "" {
			d.values[kind.Name] = append(d.values[kind.Name], value)
		}
	}
}

var (
	capitalized = regexp.MustCompile(`\b[A-Z]\w*`)
	docsPage    = regexp.MustCompile(`docs/([a-z0-9-]+\.md)`)
)

// describe returns a field's comment for a table cell, with keys in place of the names of the type's fields.
func (d *declarations) describe(named *types.Named, field string) string {
	keys := map[string]string{}
	for _, f := range jsonFields(named) {
		if f.key != "" {
			keys[f.Name()] = "`" + f.key + "`"
		}
	}

	text := strings.Join(strings.Fields(d.comments[named.Obj().Name()+"."+field]), " ")
	text = capitalized.ReplaceAllStringFunc(text, func(word string) string {
		if key, isField := keys[word]; isField {
			return key
		}
		return word
	})
	text = docsPage.ReplaceAllString(text, "[$1]($1)")
	return strings.NewReplacer("|", `\|`, "<", "&lt;").Replace(text)
}
