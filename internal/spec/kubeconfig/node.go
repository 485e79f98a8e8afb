package kubeconfig

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v4"
)

// field returns the value of key in a mapping, or nil.
func field(m *yaml.Node, key string) *yaml.Node {
	if m.Kind == yaml.AliasNode {
		m = m.Alias
	}
	if m.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return m.Content[i+1]
		}
	}
	return nil
}

// set stores a value under a key in a YAML mapping.
func set(m *yaml.Node, key string, value *yaml.Node) {
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			m.Content[i+1] = value
			return
		}
	}
	m.Content = append(m.Content, text(key), value)
}

// liftComment moves a key's trailing comment to the line above. With a trailing comment, the
// encoder would write an empty list ("[]") on the next line, producing invalid YAML.
func liftComment(m *yaml.Node, key string) {
	for i := 0; i+1 < len(m.Content); i += 2 {
		k := m.Content[i]
		if k.Value == key && k.LineComment != "" && k.HeadComment == "" {
			k.HeadComment, k.LineComment = k.LineComment, ""
		}
	}
}

// sequence returns the list at key in a mapping, creating it if it is missing or null.
func sequence(m *yaml.Node, key string) (*yaml.Node, error) {
	n := field(m, key)
	if n == nil || n.Tag == "!!null" {
		n = &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq"}
		set(m, key, n)
	}
	if n.Kind != yaml.SequenceNode {
		return nil, fmt.Errorf("not a kubeconfig: %s (line %d) must be a list (YAML aliases are not supported)", key, n.Line)
	}
	return n, nil
}

// put replaces the first list entry with the given name and drops any duplicates. If no entry
// matches, it appends value.
func put(seq *yaml.Node, name string, value *yaml.Node) {
	i := slices.IndexFunc(seq.Content, named(name))
	if i < 0 {
		if len(seq.Content) == 0 {
			seq.Style = 0 // don't keep the flow style of "[]"
		}
		seq.Content = append(seq.Content, value)
		return
	}
	value.HeadComment = seq.Content[i].HeadComment
	drop(seq, name)
	seq.Content = slices.Insert(seq.Content, i, value)
}

// drop removes all list entries with the given name, and reports whether it found any.
func drop(seq *yaml.Node, name string) bool {
	before := len(seq.Content)
	seq.Content = slices.DeleteFunc(seq.Content, named(name))
	return len(seq.Content) < before
}

func named(name string) func(*yaml.Node) bool {
	return func(n *yaml.Node) bool {
		f := field(n, "name")
		return f != nil && f.Value == name
	}
}

func text(s string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
	if s == "" {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}
