package clusterconfig

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// yamlError is a syntax error with its position.
type yamlError struct {
	at      position
	message string
}

func (e *yamlError) Error() string {
	if e.at.line == 0 {
		return e.message
	}
	return fmt.Sprintf("line %d: %s", e.at.line, e.message)
}

// parseYAML returns the root of each non-empty document, with aliases and merge keys resolved.
func (s *budget) parseYAML(data []byte) ([]*yaml.Node, error) {
	if err := s.checkYAML(position{}); err != nil {
		return nil, err
	}
	var roots []*yaml.Node
	for d := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var doc yaml.Node
		err := d.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return roots, nil
		}
		if err != nil {
			return nil, syntaxError(err, data)
		}
		if len(doc.Content) == 0 || doc.Content[0].ShortTag() == "!!null" {
			continue
		}
		root, err := s.expand(doc.Content[0], 0)
		if err != nil {
			return nil, err
		}
		roots = append(roots, root)
	}
}

func syntaxError(err error, data []byte) error {
	if load, ok := errors.AsType[*yaml.LoadError](err); ok {
		at := position{load.Mark.Line, load.Mark.Column}
		if load.Stage == yaml.ReaderStage { // it reports a control character by its offset
			at = position{1 + bytes.Count(data[:load.Mark.Index], []byte("\n")), 1}
		}
		return &yamlError{at, "not valid YAML: " + load.Message}
	}
	return &yamlError{message: "not valid " + strings.Replace(err.Error(), "yaml:", "YAML:", 1)}
}

func encodeYAML(n *yaml.Node) string {
	text, _ := yaml.Dump(n, yaml.WithV3Defaults(), yaml.WithIndent(2)) // encoding a parsed node cannot fail
	return string(text)
}

// valueIndex looks up a key in the mapping n and returns the index of its value in n.Content, or
// -1.
func valueIndex(n *yaml.Node, key string) int {
	for i := 1; n != nil && n.Kind == yaml.MappingNode && i < len(n.Content); i += 2 {
		if n.Content[i-1].Value == key {
			return i
		}
	}
	return -1
}

// get returns the value of a mapping's key, or nil.
func get(n *yaml.Node, key string) *yaml.Node {
	if i := valueIndex(n, key); i >= 0 {
		return n.Content[i]
	}
	return nil
}

// scalar returns the text of a key's value, or "" if the value is missing, null or not a scalar.
func scalar(n *yaml.Node, key string) string {
	if value := get(n, key); !isNull(value) {
		return value.Value
	}
	return ""
}

// set sets a key in a mapping. A new key is inserted at the beginning.
func set(n *yaml.Node, key string, value *yaml.Node) {
	if i := valueIndex(n, key); i >= 0 {
		n.Content[i] = value
		return
	}
	n.Content = append([]*yaml.Node{text(key), value}, n.Content...)
}

// remove deletes a key if n is a mapping that has it.
func remove(n *yaml.Node, key string) {
	if i := valueIndex(n, key); i >= 0 {
		n.Content = slices.Concat(n.Content[:i-1], n.Content[i+1:])
	}
}

func text(s string) *yaml.Node {
	n := &yaml.Node{}
	n.SetString(s)
	return n
}

func isNull(n *yaml.Node) bool {
	return n == nil || n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
}
