package v1alpha1_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/invopop/jsonschema"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/testutil/golden"
)

// TestFilesAreCurrent checks that the JSON schema and docs/configuration.md match the types.
// "go generate ./configs/v1alpha1" updates them.
func TestFilesAreCurrent(t *testing.T) {
	schema, err := schemaOf(reflect.TypeFor[v1alpha1.Cluster]().PkgPath(), ".")
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.MarshalIndent(schema, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "../schema.json", string(text)+"\n")
	golden.Check(t, "../../docs/configuration.md", page(schema))
}

// schemaOf returns the schema. Descriptions are the comments in the directory source, whose import
// path is base followed by source.
func schemaOf(base, source string) (*jsonschema.Schema, error) {
	r := &jsonschema.Reflector{ExpandedStruct: true, BaseSchemaID: "https://kluster.dev/schemas", Mapper: mixed}
	if err := r.AddGoComments(base, source, jsonschema.WithFullComment()); err != nil {
		return nil, fmt.Errorf("reading the comments of the types: %w", err)
	}
	for name, text := range r.CommentMap {
		r.CommentMap[name] = strings.Join(strings.Fields(text), " ")
	}
	schema := r.Reflect(v1alpha1.Cluster{})
	schema.ID = "https://kluster.dev/schemas/v1alpha1/cluster.json"
	schema.Title = "kluster " + v1alpha1.Kind
	allowVersions(schema)
	allowVersions(schema.Definitions["Node"])
	return schema, nil
}

// allowVersions lets a field that has both an enum and a pattern match either, so that editors complete
// the names of runtimes and accept their versions.
func allowVersions(object *jsonschema.Schema) {
	for field := object.Properties.Oldest(); field != nil; field = field.Next() {
		if s := field.Value; len(s.Enum) > 0 && s.Pattern != "" {
			s.OneOf = []*jsonschema.Schema{{Enum: s.Enum}, {Pattern: s.Pattern}}
			s.Enum, s.Pattern = nil, ""
		}
	}
}

// mixed is the schema of the types that are written in either of two forms.
func mixed(t reflect.Type) *jsonschema.Schema {
	forms := map[reflect.Type][]string{
		reflect.TypeFor[v1alpha1.Number]():   {"number", "string"},
		reflect.TypeFor[v1alpha1.Document](): {"object", "string"},
	}[t]
	if forms == nil {
		return nil
	}
	s := &jsonschema.Schema{}
	for _, form := range forms {
		s.OneOf = append(s.OneOf, &jsonschema.Schema{Type: form})
	}
	return s
}

const intro = `# Configuration file

` + "`kluster create --config FILE`" + ` reads a file in this format or in kind's. See the [examples](../configs/examples), and the [JSON schema](../configs/schema.json) for editors. Flags override the file; ` + "`--set FIELD=VALUE`" + ` sets any single field. On the command line, an image or a runtime also replaces that of each node. ` + "`kluster create --dry-run -o yaml`" + ` prints the merged configuration.

A field is empty, false or 0 unless it states a default. See also the [environment variables](command-line.md#environment-variables).
`

var zeroDefault = regexp.MustCompile(` Default: (none|false|0|empty|disabled|see each field)\.$`)

// page renders the field reference, top-level fields first.
func page(schema *jsonschema.Schema) string {
	var b strings.Builder
	b.WriteString(intro)
	for queue, seen := []string{v1alpha1.Kind}, map[string]bool{}; len(queue) > 0; queue = queue[1:] {
		name, of := queue[0], schema
		if seen[name] {
			continue
		}
		seen[name] = true
		if def := schema.Definitions[name]; def != nil {
			of = def
		}
		fmt.Fprintf(&b, "\n## %s\n\n%s\n\n```yaml%s\n```\n\n", name, of.Description, examples[name])
		b.WriteString("| Field | Value | Description |\n|---|---|---|\n")
		for field := of.Properties.Oldest(); field != nil; field = field.Next() {
			kind, part := kindOf(field.Value)
			description := zeroDefault.ReplaceAllString(field.Value.Description, "")
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", field.Key, kind, strings.ReplaceAll(description, "|", `\|`))
			if part != "" {
				queue = append(queue, part)
			}
		}
	}
	return b.String()
}

// kindOf describes a field's values, and names the struct type that they refer to, if any.
func kindOf(s *jsonschema.Schema) (kind, part string) {
	switch {
	case s.Ref != "":
		part = path.Base(s.Ref)
		return "[" + part + "](#" + strings.ToLower(part) + ")", part
	case s.Items != nil:
		kind, part = kindOf(s.Items)
		return "list of " + kind, part
	case s.AdditionalProperties != nil && s.Type == "object":
		kind, part = kindOf(s.AdditionalProperties)
		return "map to " + kind, part
	case len(s.OneOf) > 0:
		first, _ := kindOf(s.OneOf[0])
		second, _ := kindOf(s.OneOf[1])
		return first + " or " + second, ""
	case s.Type == "" && s.Pattern != "": // see allowVersions
		return "`NAME@VERSION`", ""
	case len(s.Enum) > 0:
		var values []string
		for _, v := range s.Enum {
			values = append(values, fmt.Sprintf("`%v`", v))
		}
		return strings.Join(values, ", "), ""
	}
	return cmp.Or(s.Type, "any"), ""
}
