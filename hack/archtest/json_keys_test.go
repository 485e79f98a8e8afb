//go:build lint

package archtest

import (
	"go/ast"
	"go/types"
	"maps"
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

// jsonKeys lists the keys that commands print, as "key TYPE.KEY".
func jsonKeys(t *testing.T) []string {
	t.Helper()
	loaded, err := gopackages.Load(&gopackages.Config{
		Context: t.Context(), Dir: *root, Env: append(os.Environ(), "CGO_ENABLED=0"),
		Mode: gopackages.NeedTypes | gopackages.NeedSyntax | gopackages.NeedTypesInfo,
	}, "./internal/cli/...")
	if err != nil || gopackages.PrintErrors(loaded) > 0 {
		t.Fatalf("loading the commands: %v", err)
	}
	keys := keySet{}
	for _, p := range loaded {
		for expr := range p.TypesInfo.Types {
			call, ok := expr.(*ast.CallExpr)
			if !ok {
				continue
			}
			if f, ok := call.Fun.(*ast.SelectorExpr); !ok || !slices.Contains(printers, f.Sel.Name) {
				continue
			}
			for _, arg := range call.Args {
				keys.addType(p.TypesInfo.TypeOf(arg))
			}
		}
	}
	return slices.Collect(maps.Keys(keys))
}

type keySet map[string]bool

func (keys keySet) addType(t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Signature:
		for result := range t.Results().Variables() {
			keys.addType(result.Type())
		}
	case *types.Named:
		s, isStruct := t.Underlying().(*types.Struct)
		if isStruct && strings.HasPrefix(t.Obj().Pkg().Path(), module) {
			keys.addFields(t.Obj().Pkg().Name()+"."+t.Obj().Name(), s)
		}
	case interface{ Elem() types.Type }:
		keys.addType(t.Elem())
	}
}

func (keys keySet) addFields(name string, s *types.Struct) {
	for i := range s.NumFields() {
		key, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		line := "key " + name + "." + key
		switch {
		case key == "" && s.Field(i).Embedded():
			keys.addType(s.Field(i).Type())
		case key != "" && key != "-" && !keys[line]:
			keys[line] = true
			keys.addType(s.Field(i).Type())
		}
	}
}
