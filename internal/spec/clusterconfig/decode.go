package clusterconfig

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"
	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// decode decodes a YAML tree into out, which must point to a struct with json tags. Fields missing
// from the tree are left unchanged. decode records each field's position, and reports unknown
// fields, duplicate keys and values of the wrong type.
func decode(root *yaml.Node, out any, p *problems) {
	p.at, p.broken = map[string]position{}, map[string]bool{}
	decodeValue(root, reflect.ValueOf(out).Elem(), "", p)
}

var documentType = reflect.TypeFor[v1alpha1.Document]()

func decodeValue(n *yaml.Node, v reflect.Value, path string, p *problems) {
	if _, ok := p.at[path]; !ok {
		p.at[path] = position{n.Line, n.Column}
	}
	if isNull(n) {
		return // treat null like an omitted field
	}
	if v.Type() == documentType {
		decodeDocument(n, v, path, p)
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		decodeValue(n, v.Elem(), path, p)
	case reflect.Struct:
		decodeStruct(n, v, path, p)
	case reflect.Slice:
		decodeSlice(n, v, path, p)
	case reflect.Map:
		decodeMap(n, v, path, p)
	default:
		decodeScalar(n, v, path, p)
	}
}

// decodeDocument stores a mapping or a string as YAML text.
func decodeDocument(n *yaml.Node, v reflect.Value, path string, p *problems) {
	switch n.Kind {
	case yaml.MappingNode:
		// Check the size limits first, because converting the mapping back to text is expensive.
		trial := p.budget
		if _, err := trial.expand(n, 0); err != nil {
			p.budget = trial
			p.add(path, "", "%v", err)
			return
		}
		v.SetString(encodeYAML(n))
	case yaml.ScalarNode:
		v.SetString(n.Value)
	default:
		wrongType(n, "mapping", path, p)
	}
}

func decodeStruct(n *yaml.Node, v reflect.Value, path string, p *problems) {
	fields := fieldsOf(v.Type())
	eachPair(n, path, p, func(key string, at position, value *yaml.Node) {
		field := child(path, key)
		p.at[field] = at
		i, ok := fields[key]
		if !ok {
			p.add(field, unknownFieldHint(v.Type(), key, fields), "unknown field")
			return
		}
		decodeValue(value, v.Field(i), field, p)
	})
}

func decodeMap(n *yaml.Node, v reflect.Value, path string, p *problems) {
	if v.IsNil() {
		v.Set(reflect.MakeMap(v.Type()))
	}
	eachPair(n, path, p, func(key string, at position, value *yaml.Node) {
		field := item(path, key)
		p.at[field] = at
		element := reflect.New(v.Type().Elem()).Elem()
		decodeValue(value, element, field, p)
		v.SetMapIndex(reflect.ValueOf(key), element)
	})
}

func decodeSlice(n *yaml.Node, v reflect.Value, path string, p *problems) {
	if n.Kind != yaml.SequenceNode {
		wrongType(n, "list", path, p)
		return
	}
	v.Set(reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content)))
	for i, c := range n.Content {
		field := item(path, i)
		if isNull(c) {
			p.at[field] = position{c.Line, c.Column}
			p.add(field, "", "list item must not be empty")
			continue
		}
		decodeValue(c, v.Index(i), field, p)
	}
}

// eachPair calls f once for each key of a mapping, and reports duplicate keys.
func eachPair(n *yaml.Node, path string, p *problems, f func(key string, at position, value *yaml.Node)) {
	if n.Kind != yaml.MappingNode {
		wrongType(n, "mapping", path, p)
		return
	}
	seen := map[string]position{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		at := position{key.Line, key.Column}
		if key.Kind != yaml.ScalarNode {
			p.list = append(p.list, Problem{File: p.file, Line: at.line, Column: at.column, Field: path, Message: "keys must be strings"})
			continue
		}
		if first, ok := seen[key.Value]; ok {
			p.list = append(p.list, Problem{
				File: p.file, Line: at.line, Column: at.column, Field: child(path, key.Value),
				Message: "duplicate key, first defined on line " + strconv.Itoa(first.line),
			})
			continue
		}
		seen[key.Value] = at
		f(key.Value, at, n.Content[i+1])
	}
}

func decodeScalar(n *yaml.Node, v reflect.Value, path string, p *problems) {
	if n.Kind != yaml.ScalarNode {
		wrongType(n, v.Kind().String(), path, p)
		return
	}
	if v.Kind() == reflect.String {
		v.SetString(n.Value) // numbers are accepted as strings
	} else if n.Decode(v.Addr().Interface()) != nil {
		wrongType(n, v.Kind().String(), path, p)
	}
}

func wrongType(n *yaml.Node, want, path string, p *problems) {
	want = cmp.Or(map[string]string{"bool": "true or false", "int": "an integer"}[want], "a "+want)
	got := kindName(n)
	if n.Kind == yaml.ScalarNode {
		got += " " + strconv.Quote(shorten(n.Value))
	}
	p.add(path, "", "must be %s, not a %s", want, got)
	p.broken[path] = true
}

func shorten(s string) string { return ansi.Truncate(s, 60, "...") }

// fieldsOf maps the JSON name of each field of a struct to its index.
func fieldsOf(t reflect.Type) map[string]int {
	fields := map[string]int{}
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		fields[name] = i
	}
	return fields
}

// child returns the path of a field in a mapping.
func child(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// item returns the path of a list or map element.
func item[K int | string](path string, key K) string { return fmt.Sprintf("%s[%v]", path, key) }

func quote(s string) string { return strconv.Quote(shorten(s)) }

func unknownFieldHint(in reflect.Type, key string, known map[string]int) string {
	_, inKluster := fieldsOf(reflect.TypeFor[v1alpha1.Cluster]())[key]
	if inKluster && in == reflect.TypeFor[kindCluster]() {
		return "only kluster's format has it; convert the file first: kluster create --config FILE --dry-run -o yaml"
	}
	return nearestOrAll(key, slices.Sorted(maps.Keys(known)))
}
