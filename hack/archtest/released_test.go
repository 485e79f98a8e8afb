//go:build lint

package archtest

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	gopackages "golang.org/x/tools/go/packages"
)

var update = flag.Bool("update", false, "write the list of released names, or the page of JSON output")

// The -root flag allows updating releasedFile from the checkout of a release.
var root = flag.String("root", "../..", "the `directory` of a checkout")

// releasedFile lists everything that users of a release may rely on. Lines are never removed.
const releasedFile = "testdata/released.txt"

// TestNothingReleasedIsGone checks that every released configuration field, JSON key and exported Go
// name still exists with the same type. A test in internal/cli checks the commands and flags.
func TestNothingReleasedIsGone(t *testing.T) {
	now := map[string]bool{}
	for _, line := range slices.Concat(commands(t), fields(t), jsonKeys(t), goAPI(t)) {
		now[line] = true
	}
	text, err := os.ReadFile(releasedFile)
	if err != nil && !*update {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		ofCommand := strings.HasPrefix(line, "command ") || strings.HasPrefix(line, "flag ")
		if !now[line] && !ofCommand {
			t.Errorf("released, but now missing or changed: %s", line)
		}
		now[line] = true
	}
	if *update {
		if err := os.WriteFile(releasedFile, []byte(strings.Join(slices.Sorted(maps.Keys(now)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// flagLine captures a flag and its type. An uppercase placeholder such as DIR is only help text.
var flagLine = regexp.MustCompile(`(?m)^\s+(?:-\w, )?(--[\w-]+)(?: ([a-z]\w*)| [A-Z]\w*)?  `)

// commands lists the commands and flags in docs/cli, which a test in internal/cli keeps current.
func commands(t *testing.T) []string {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(*root, "docs/cli/*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatal("no pages of commands: ", err)
	}
	var lines []string
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		command := strings.ReplaceAll(strings.TrimSuffix(filepath.Base(page), ".md"), "_", " ")
		lines = append(lines, "command "+command)
		for _, m := range flagLine.FindAllStringSubmatch(string(text), -1) {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("flag %s %s %s", command, m[1], m[2])))
		}
	}
	return lines
}

// fields lists the fields of the configuration schema with their types and allowed values.
func fields(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(*root, "configs/*schema*.json"))
	if err != nil || len(files) == 0 {
		t.Fatal("no schema: ", err)
	}
	var lines []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var schema map[string]any
		if err := json.Unmarshal(text, &schema); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, walk(schema, schema, "field ")...)
	}
	return lines
}

func walk(schema, at map[string]any, path string) []string {
	if ref, ok := at["$ref"].(string); ok {
		definitions, _ := schema["$defs"].(map[string]any)
		at, _ = definitions[ref[strings.LastIndex(ref, "/")+1:]].(map[string]any)
	}
	var lines []string
	if kind, ok := at["type"].(string); ok && path != "field " {
		lines = append(lines, path+" "+kind)
	}
	values, _ := at["enum"].([]any)
	for _, v := range values {
		lines = append(lines, fmt.Sprintf("%s = %v", path, v))
	}
	forms, _ := at["oneOf"].([]any)
	for _, form := range forms {
		if form, ok := form.(map[string]any); ok && form["enum"] != nil {
			lines = append(lines, walk(schema, form, path)...)
		}
	}
	if items, ok := at["items"].(map[string]any); ok {
		lines = append(lines, walk(schema, items, path+"[]")...)
	}
	properties, _ := at["properties"].(map[string]any)
	for name, p := range properties {
		if p, ok := p.(map[string]any); ok {
			lines = append(lines, walk(schema, p, path+"."+name)...)
		}
	}
	return lines
}

// goAPI lists the exported names of every importable package, in all modules.
func goAPI(t *testing.T) []string {
	t.Helper()
	var lines []string
	for _, dir := range []string{*root, filepath.Join(*root, "e2e/framework"), filepath.Join(*root, "klustertest/v2")} {
		if _, err := os.Stat(dir); err != nil && *update {
			continue // an earlier release
		}
		loaded, err := gopackages.Load(&gopackages.Config{
			Context: t.Context(), Dir: dir, Env: append(os.Environ(), "CGO_ENABLED=0"),
			Mode: gopackages.NeedName | gopackages.NeedTypes,
		}, "./...")
		if err != nil || gopackages.PrintErrors(loaded) > 0 {
			t.Fatalf("loading %s: %v", dir, err)
		}
		for _, p := range loaded {
			if p.Name == "main" || isInternal(p.Types) {
				continue
			}
			path := strings.TrimPrefix(p.PkgPath, module+"/")
			if p.PkgPath == module {
				path = p.Name
			}
			for _, name := range p.Types.Scope().Names() {
				if o := p.Types.Scope().Lookup(name); o.Exported() {
					lines = append(lines, exported("api "+path+".", o)...)
				}
			}
		}
	}
	return lines
}

func isInternal(p *types.Package) bool {
	return slices.Contains(strings.Split(p.Path(), "/"), "internal")
}

// exported lists an exported object with its fields and methods. It omits parameter names, which
// are allowed to change.
func exported(prefix string, o types.Object) []string {
	line := prefix + o.Name() + " "
	switch o := o.(type) {
	case *types.Const:
		return []string{line + text(o.Type()) + " = " + o.Val().ExactString()}
	case *types.TypeName:
		return append(members(prefix+o.Name()+".", o.Type()), line+"type")
	}
	return []string{line + text(o.Type())}
}

func members(prefix string, t types.Type) []string {
	var lines []string
	methods := types.NewMethodSet(t)
	if !types.IsInterface(t) {
		methods = types.NewMethodSet(types.NewPointer(t))
	}
	for m := range methods.Methods() {
		if m.Obj().Exported() {
			lines = append(lines, prefix+m.Obj().Name()+" "+text(m.Type()))
		}
	}
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				lines = append(lines, prefix+f.Name()+" "+text(f.Type()))
			}
		}
	}
	return lines
}

func text(t types.Type) string {
	if s, ok := t.(*types.Signature); ok {
		t = types.NewSignatureType(nil, nil, nil, unnamed(s.Params()), unnamed(s.Results()), s.Variadic())
	}
	return types.TypeString(t, func(p *types.Package) string {
		if isInternal(p) {
			return "internal" // users cannot name these packages, so they may move
		}
		return p.Name()
	})
}

func unnamed(all *types.Tuple) *types.Tuple {
	var vars []*types.Var
	for v := range all.Variables() {
		vars = append(vars, types.NewParam(0, nil, "", v.Type()))
	}
	return types.NewTuple(vars...)
}
