package clusterconfig

import (
	"encoding/json"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// operation is one step of an RFC 6902 patch.
type operation struct {
	op         string
	path, from []string   // unescaped JSON pointer segments
	value      *yaml.Node // nil if absent
}

var operationNames = []string{"add", "remove", "replace", "move", "copy", "test"}

// readOperations parses an RFC 6902 patch, written as JSON or YAML.
func readOperations(t patchText, p *problems) (ops []operation, ok bool) {
	roots, err := p.budget.parseYAML([]byte(t.text))
	switch {
	case err != nil:
		p.add(t.field, "", "invalid patch: %v", err)
		return nil, false
	case len(roots) != 1 || roots[0].Kind != yaml.SequenceNode:
		p.add(t.field, `use the form [{"op": "add", "path": "/a/b", "value": "c"}]`, "the patch must be a single list of operations")
		return nil, false
	}
	p.budget.patchOps += len(roots[0].Content)
	if p.budget.patchOps > maxPatchOps {
		p.add(t.field, "", "too large: JSON patches have more than %d operations", maxPatchOps)
		return nil, false
	}
	for _, n := range roots[0].Content {
		op, complaint := readOperation(n)
		if complaint != "" {
			p.add(t.field, "", "invalid patch: operation %d %s", len(ops)+1, complaint)
			return nil, false
		}
		ops = append(ops, op)
	}
	return ops, true
}

func readOperation(n *yaml.Node) (op operation, complaint string) {
	if n.Kind != yaml.MappingNode {
		return op, "must be a mapping, not a " + kindName(n)
	}
	op = operation{op: scalar(n, "op"), value: get(n, "value")}
	if !slices.Contains(operationNames, op.op) {
		return op, "must set op to " + alternatives(operationNames)
	}
	var okPath, okFrom bool
	op.path, okPath = pointer(get(n, "path"))
	op.from, okFrom = pointer(get(n, "from"))
	switch {
	case !okPath:
		return op, `must have a path that starts with "/"`
	case !okFrom && (op.op == "move" || op.op == "copy"):
		return op, `must have a "from" path that starts with "/"`
	case op.value == nil && slices.Contains([]string{"add", "replace", "test"}, op.op):
		return op, "must have a value"
	}
	return op, ""
}

// pointer splits a JSON pointer (RFC 6901); "" is the whole document.
func pointer(n *yaml.Node) ([]string, bool) {
	if n == nil || n.Kind != yaml.ScalarNode || n.Value != "" && n.Value[0] != '/' {
		return nil, false
	}
	if n.Value == "" {
		return nil, true
	}
	parts := strings.Split(n.Value[1:], "/")
	for i, s := range parts {
		parts[i] = strings.ReplaceAll(strings.ReplaceAll(s, "~1", "/"), "~0", "~")
	}
	return parts, true
}

func joinPointer(parts []string) string {
	var b strings.Builder
	for _, s := range parts {
		b.WriteString("/" + strings.ReplaceAll(strings.ReplaceAll(s, "~", "~0"), "/", "~1"))
	}
	return b.String()
}

func encodeOperations(ops []operation) (string, error) {
	list := []map[string]any{}
	for _, op := range ops {
		m := map[string]any{"op": op.op, "path": joinPointer(op.path)}
		if op.from != nil {
			m["from"] = joinPointer(op.from)
		}
		if op.value != nil {
			m["value"] = plain(op.value)
		}
		list = append(list, m)
	}
	data, err := json.Marshal(list)
	return string(data), err
}

// plain converts a YAML tree to values that encoding/json can marshal.
func plain(n *yaml.Node) any {
	switch n.Kind {
	case yaml.MappingNode:
		m := map[string]any{}
		for i := 0; i+1 < len(n.Content); i += 2 {
			m[n.Content[i].Value] = plain(n.Content[i+1])
		}
		return m
	case yaml.SequenceNode:
		list := []any{}
		for _, c := range n.Content {
			list = append(list, plain(c))
		}
		return list
	}
	var v any
	if n.Decode(&v) != nil {
		return n.Value
	}
	switch v.(type) {
	case nil, bool, int, int64, uint64, float64, string:
		return v
	}
	return n.Value // for example, a timestamp
}
