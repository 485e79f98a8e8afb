//go:build lint

package archtest

import (
	"go/ast"
	"go/types"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

// printers are the functions of internal/cli/command that print their arguments as JSON, or the
// results of their arguments.
var printers = []string{"Print", "Emit", "Show", "PrintJSON", "PrintData", "NewListCmd", "NewClusterListCmd"}

// reports are the types of package report that e2e commands print as encoded documents.
var reports = []string{"Report", "Comparison"}

// printedTypes returns kluster's structs that commands print, by qualified name.
func printedTypes(t *testing.T) map[string]*types.Named {
	t.Helper()
	loaded, err := gopackages.Load(&gopackages.Config{
		Context: t.Context(), Dir: root, Env: append(os.Environ(), "CGO_ENABLED=0"),
		Mode: gopackages.NeedTypes | gopackages.NeedSyntax | gopackages.NeedTypesInfo,
	}, "./internal/cli/...", "./e2e/report")
	if err != nil || gopackages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading the commands: %v", err)
	}

	printed := typeSet{}
	for _, p := range loaded {
		for _, name := range reports {
			if report := p.Types.Scope().Lookup(name); report != nil && p.Types.Name() == "report" {
				printed.add(report.Type())
			}
		}
		for expr := range p.TypesInfo.Types {
			call, ok := expr.(*ast.CallExpr)
			if !ok {
				continue
			}
			if f, ok := call.Fun.(*ast.SelectorExpr); !ok || !slices.Contains(printers, f.Sel.Name) {
				continue
			}
			for _, arg := range call.Args {
				printed.add(p.TypesInfo.TypeOf(arg))
			}
		}
	}
	return printed
}

type typeSet map[string]*types.Named

func (set typeSet) add(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Signature:
		for result := range t.Results().Variables() {
			set.add(result.Type())
		}
	case *types.Named:
		if list, isList := t.Underlying().(*types.Slice); isList {
			set.add(list)
		}
		fields := jsonFields(t)
		if len(fields) == 0 || set[qualified(t)] != nil || !strings.HasPrefix(t.Obj().Pkg().Path(), module) {
			return
		}
		set[qualified(t)] = t
		for _, f := range fields {
			set.add(f.Type())
		}
	case interface{ Elem() types.Type }:
		set.add(t.Elem())
	}
}

func qualified(t *types.Named) string { return t.Obj().Pkg().Name() + "." + t.Obj().Name() }

// jsonField is a field with a key, or an embedded one.
type jsonField struct {
	*types.Var
	key        string
	isOptional bool
}

func jsonFields(t *types.Named) []jsonField {
	s, isStruct := t.Underlying().(*types.Struct)
	if !isStruct {
		return nil
	}

	var fields []jsonField
	for i := range s.NumFields() {
		key, options, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		if key != "-" && (key != "" || s.Field(i).Embedded()) {
			fields = append(fields, jsonField{Var: s.Field(i), key: key, isOptional: strings.Contains(options, "omit")})
		}
	}
	return fields
}

// elementOf returns the type that t points to, or t.
func elementOf(t types.Type) types.Type {
	if pointer, isPointer := t.(*types.Pointer); isPointer {
		return pointer.Elem()
	}
	return t
}
