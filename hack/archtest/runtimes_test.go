package archtest

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// TestNobodyAsksForTheRuntime checks that differences between container runtimes are kept in the
// runtime table. No other code may compare a value with a runtime's name.
func TestNobodyAsksForTheRuntime(t *testing.T) {
	names := slices.Concat(cri.Known(), cri.OCINames())
	for path, p := range packages(t) {
		if within(path, "internal/spec/cri") {
			continue
		}
		for _, name := range p.GoFiles {
			for _, text := range compared(t, filepath.Join(p.Dir, name)) {
				if slices.Contains(names, text) {
					t.Errorf("%s/%s compares with %q: put what differs into internal/spec/cri", path, name, text)
				}
			}
		}
	}
}

// compared returns the string literals that a Go file uses in comparisons.
func compared(t *testing.T, file string) []string {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var found []string
	add := func(list ...ast.Expr) {
		for _, x := range list {
			if lit, ok := x.(*ast.BasicLit); ok && lit.Kind == token.STRING {
				if text, err := strconv.Unquote(lit.Value); err == nil {
					found = append(found, text)
				}
			}
		}
	}
	ast.Inspect(parsed, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if n.Op == token.EQL || n.Op == token.NEQ {
				add(n.X, n.Y)
			}
		case *ast.CaseClause:
			add(n.List...)
		}
		return true
	})
	return found
}

// TestSchemaKnowsTheRuntimes checks that the schema lists the supported runtimes, so that editors
// can suggest them.
func TestSchemaKnowsTheRuntimes(t *testing.T) {
	var schema any
	if err := json.Unmarshal(configs.Schema, &schema); err != nil {
		t.Fatal(err)
	}
	found := 0
	var walk func(v any)
	walk = func(v any) {
		object, ok := v.(map[string]any)
		if !ok {
			return
		}
		for field, want := range map[string][]string{"runtime": cri.Known(), "ociRuntime": cri.OCINames()} {
			property, ok := object[field].(map[string]any)
			if !ok || property["oneOf"] == nil {
				continue
			}
			found++
			var got []string
			names := property["oneOf"].([]any)[0].(map[string]any) // the other form has a version
			for _, name := range names["enum"].([]any) {
				got = append(got, name.(string))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s: %s", field, diff)
			}
		}
		for _, inner := range object {
			walk(inner)
		}
	}
	walk(schema)
	if found != 4 {
		t.Errorf("%d fields for runtimes, want 4: two of a cluster and two of a node", found)
	}
}
