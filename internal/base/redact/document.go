package redact

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"strings"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// File returns the content of a file without secrets. YAML and JSON are redacted field by field, so that
// they still parse. Everything else, including a document that does not parse, is redacted as text.
func (r *Redactor) File(name string, content []byte) []byte {
	asText := r.Text(content)
	if bytes.Equal(asText, content) {
		return content
	}
	var redacted []byte
	var err error
	switch extension, base := path.Ext(name), path.Base(name); {
	case extension == ".yaml":
		redacted, err = r.yamlStream(content)
	case extension == ".json", extension == ".conflist":
		redacted, err = r.jsonDocument(content, "  ")
	case extension == ".jsonl", base == "audit.log", base == "denied.log":
		return r.jsonLines(content)
	default:
		return asText
	}
	if err != nil {
		return asText
	}
	return redacted
}

func (r *Redactor) yamlStream(content []byte) ([]byte, error) {
	var documents [][]byte
	reader := utilyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(content)))
	for {
		text, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return bytes.Join(documents, []byte("---\n")), nil
		}
		if err != nil {
			return nil, err
		}
		text, err = r.yamlDocument(text)
		if err != nil {
			return nil, err
		}
		documents = append(documents, text)
	}
}

func (r *Redactor) yamlDocument(text []byte) ([]byte, error) {
	text, err := yaml.YAMLToJSON(text)
	if err != nil {
		return nil, err
	}
	text, err = r.jsonDocument(text, "")
	if err != nil {
		return nil, err
	}
	return yaml.JSONToYAML(text)
}

func (r *Redactor) jsonDocument(text []byte, indent string) ([]byte, error) {
	if !json.Valid(text) {
		return nil, errors.New("not one JSON value")
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var document any
	if err := decoder.Decode(&document); err != nil {
		return nil, err
	}
	items(document)
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetIndent("", indent)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(r.field("", document))
	return out.Bytes(), err
}

// jsonLines redacts other lines as text, and together, because a private key has several.
func (r *Redactor) jsonLines(content []byte) []byte {
	var out, other []byte
	for line := range bytes.Lines(content) {
		if line[0] != '{' || !json.Valid(line) {
			other = append(other, line...)
			continue
		}
		if !bytes.Equal(r.Text(line), line) {
			line, _ = r.jsonDocument(line, "") // it is valid
		}
		out = append(out, r.Text(other)...)
		out = append(out, line...)
		other = nil
	}
	return append(out, r.Text(other)...)
}

// field redacts decoded JSON. The key is "" for the item of a list.
func (r *Redactor) field(key string, value any) any {
	switch value := value.(type) {
	case map[string]any:
		redacted := make(map[string]any, len(value))
		for name, child := range value {
			redacted[r.Hide(name)] = r.field(name, child)
		}
		return redacted
	case []any:
		return xslices.Map(value, func(item any) any { return r.field("", item) })
	case string, json.Number:
		text := fmt.Sprint(value)
		if redacted := r.scalar(key, text); redacted != text {
			return redacted
		}
	}
	return value
}

// nameField matches the fields that name an object, such as "name" and "claimName".
var nameField = regexp.MustCompile(`^name$|^namespace$|Name$`)

// scalar redacts a value together with its key: the key may show that it is secret, or the two may be a
// line of a configuration file in a Secret.
func (r *Redactor) scalar(key, value string) string {
	isName := r.names.Has(value) && nameField.MatchString(key)
	switch {
	case isName && plainWords.MatchString(value):
		return value
	case isName, key == "kind", key == "apiVersion":
		return r.Hide(value)
	}
	prefix := `"` + key + `": "`
	if key == "" {
		prefix = "- "
	}
	redacted, isSeparate := strings.CutPrefix(r.Hide(prefix+value), r.Hide(prefix))
	if !isSeparate {
		return "(redacted)"
	}
	return redacted
}
