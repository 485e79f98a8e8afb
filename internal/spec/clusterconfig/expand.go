package clusterconfig

import (
	"cmp"
	"fmt"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/internal/base/input"
)

// Limits for a file and its embedded patches, after aliases are expanded.
const (
	maxNodes     = 100_000
	maxExpanded  = 8 << 20 // bytes of keys and values
	maxDepth     = 100
	maxTOMLPaths = 1 << 20 // total bytes of fully qualified keys
	maxPatchOps  = 1000
)

// budget tracks how much of each size limit has been used. A file and its patches share one budget,
// so that a file cannot bypass the limits by having many patches.
type budget struct {
	nodes, bytes, tomlPaths, patchOps int
	tomlKeys                          input.TOMLKeys
}

func (s *budget) checkYAML(at position) error {
	switch {
	case s.nodes > maxNodes:
		return &yamlError{at, fmt.Sprintf("too large after expanding aliases: more than %d YAML nodes", maxNodes)}
	case s.bytes > maxExpanded:
		return &yamlError{at, fmt.Sprintf("too large after expanding aliases: more than %d MiB", maxExpanded>>20)}
	}
	return nil
}

// expand returns a copy of a YAML tree with aliases and merge keys ("<<") resolved. It keeps line
// and column numbers, and drops comments.
func (s *budget) expand(n *yaml.Node, depth int) (*yaml.Node, error) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	at := position{n.Line, n.Column}
	if depth > maxDepth {
		return nil, &yamlError{at, fmt.Sprintf("nested too deeply: more than %d levels", maxDepth)}
	}
	s.nodes, s.bytes = s.nodes+1, s.bytes+len(n.Value)+len(n.Tag)+2*depth
	if err := s.checkYAML(at); err != nil {
		return nil, err
	}
	out := &yaml.Node{Kind: n.Kind, Style: n.Style, Tag: n.Tag, Value: n.Value, Line: n.Line, Column: n.Column}
	for _, child := range n.Content {
		c, err := s.expand(child, depth+1)
		if err != nil {
			return nil, err
		}
		out.Content = append(out.Content, c)
	}
	if n.Kind != yaml.MappingNode {
		return out, nil
	}
	return out, mergeKeys(out)
}

// checkTOML limits the total length of a document's fully qualified keys. Without the limit, the
// encoded TOML could be huge, because each subtable repeats its parent's full name.
func (s *budget) checkTOML(value any, path int) error {
	s.tomlPaths += path
	if s.tomlPaths > maxTOMLPaths {
		return fmt.Errorf("too large: the full names of the TOML keys exceed %d MiB", maxTOMLPaths>>20)
	}
	switch value := value.(type) {
	case table:
		for key, v := range value {
			if err := s.checkTOML(v, path+len(key)+1); err != nil {
				return err
			}
		}
	case []any:
		for _, v := range value {
			if err := s.checkTOML(v, path); err != nil {
				return err
			}
		}
	}
	return nil
}

// mergeKeys resolves the merge key "<<" in a mapping. The mapping's own keys take precedence over
// merged keys, and earlier merged mappings take precedence over later ones.
func mergeKeys(n *yaml.Node) error {
	own := n.Content
	n.Content = nil
	var sources []*yaml.Node
	for i := 0; i+1 < len(own); i += 2 {
		key, value := own[i], own[i+1]
		if key.ShortTag() != "!!merge" {
			n.Content = append(n.Content, key, value)
			continue
		}
		if value.Kind == yaml.SequenceNode {
			sources = append(sources, value.Content...)
		} else {
			sources = append(sources, value)
		}
	}
	have := map[string]bool{}
	for i := 0; i < len(n.Content); i += 2 {
		have[n.Content[i].Value] = true
	}
	for _, s := range sources {
		if s.Kind != yaml.MappingNode {
			return &yamlError{position{s.Line, s.Column}, fmt.Sprintf("a merge key (<<) needs a mapping, not a %s", kindName(s))}
		}
		for i := 0; i+1 < len(s.Content); i += 2 {
			if name := s.Content[i].Value; !have[name] {
				have[name] = true
				n.Content = append(n.Content, s.Content[i], s.Content[i+1])
			}
		}
	}
	return nil
}

// kindName returns the name of a YAML node's type for use in messages.
func kindName(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "mapping"
	case yaml.SequenceNode:
		return "list"
	}
	names := map[string]string{
		"!!str": "string", "!!int": "number", "!!float": "number", "!!bool": "boolean", "!!null": "null",
	}
	return cmp.Or(names[n.ShortTag()], n.ShortTag())
}
