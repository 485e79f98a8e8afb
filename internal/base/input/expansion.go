package input

import (
	"bytes"
	"regexp"

	"go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/internal/base/limit"
)

var anchor = regexp.MustCompile(`&[\w-]`)

// checkAliases refuses YAML that has more than size bytes once its aliases are expanded. It leaves syntax
// errors to the caller's parser.
func checkAliases(text []byte, size int64) error {
	if !anchor.Match(text) { // spares large manifests a second parse
		return nil
	}

	var total int64
	documents := yaml.NewDecoder(bytes.NewReader(text))
	for {
		var document yaml.Node
		if documents.Decode(&document) != nil {
			return nil
		}
		total += expansion{most: size, anchors: map[*yaml.Node]int64{}}.of(&document)
		if total > size {
			return limit.Exceeded("its YAML aliases expand to more than %d MiB", size>>20)
		}
	}
}

// expansion measures a document without expanding it.
type expansion struct {
	most    int64
	anchors map[*yaml.Node]int64
}

// of returns the bytes in a tree, or one more than the most if it is larger.
func (e expansion) of(n *yaml.Node) int64 {
	if n.Kind == yaml.AliasNode {
		return e.anchors[n.Alias] // an anchor comes before its aliases
	}

	size := int64(len(n.Value)) + 1
	for _, child := range n.Content {
		size = min(size+e.of(child), e.most+1)
	}
	if n.Anchor != "" {
		e.anchors[n] = size
	}
	return size
}

// maxTOMLKeys is low because the parser's time is quadratic in the number of keys.
const maxTOMLKeys = 10_000

// TOMLKeys counts the keys and tables of one or more TOML documents.
type TOMLKeys int

// Add counts every character that can introduce a key, and fails once there are too many.
func (k *TOMLKeys) Add(text []byte) error {
	for _, mark := range []string{".", "=", "[", "{"} {
		*k += TOMLKeys(bytes.Count(text, []byte(mark)))
	}
	if *k > maxTOMLKeys {
		return limit.Exceeded("too large: more than %d TOML keys and tables (each part of a dotted key counts)", maxTOMLKeys)
	}
	return nil
}

func checkTOML(text []byte, _ int64) error { return new(TOMLKeys).Add(text) }
