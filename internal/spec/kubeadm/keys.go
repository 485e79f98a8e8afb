package kubeadm

import (
	_ "embed"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/suggest"
)

// keyTable has a line for each key of each kind: its path, its type, and the first and last minor version that
// has it. hack/kubetables generates it.
//
//go:embed keys.tsv
var keyTable string

// Flaw is a part of a configuration that does not do what it says.
type Flaw struct {
	Text     string
	Severity Severity
}

// Severity is what a flaw does to a cluster.
type Severity int

const (
	// Doubtful is a flaw that another Kubernetes version does not have, or that kluster cannot be sure of.
	Doubtful Severity = iota
	// Ignored is a setting that has no effect.
	Ignored
	// Fatal is a setting with which a component does not start.
	Fatal
)

// schema holds the keys of one minor version.
type schema struct {
	minor string
	// types maps the path of each structure to its keys and their types. In a path, "*" is any key of a map.
	types map[string]map[string]string
	// elsewhere holds the paths of the keys that only other versions have.
	elsewhere map[string]bool
	// isNewer is true if the version may have keys that the table lacks. Only near misses are unknown then.
	isNewer bool
	// isRelease is false for a pre-release or a CI build, whose keys may differ from the release's.
	isRelease bool
}

// schemaOf returns the keys of a version, or those of the newest one in the table if version is "".
func schemaOf(version string) schema {
	var rows [][]string
	var newest string
	for line := range strings.Lines(keyTable) {
		if row := strings.Fields(line); row[0] != "#" {
			rows = append(rows, row)
			newest = slices.MaxFunc([]string{newest, row[3]}, semver.Compare)
		}
	}

	s := schema{minor: semver.MajorMinor(version), types: map[string]map[string]string{}, elsewhere: map[string]bool{}}
	s.isRelease = semver.Prerelease(version)+semver.Build(version) == ""
	known := s.minor
	if s.minor == "" || semver.Compare(s.minor, newest) > 0 {
		known = newest
		s.isNewer = true
	}
	if s.minor == "" {
		s.minor = newest
	}

	for _, row := range rows {
		if semver.Compare(known, row[2]) < 0 || semver.Compare(row[3], known) < 0 {
			s.elsewhere[row[0]] = true
			continue
		}
		dot := strings.LastIndex(row[0], ".")
		parent, key := row[0][:dot], row[0][dot+1:]
		if s.types[parent] == nil {
			s.types[parent] = map[string]string{}
		}
		s.types[parent][key] = row[1]
	}
	return s
}

// flaw returns a flaw of a severity that holds if the table describes the version.
func (s schema) flaw(severity Severity, format string, args ...any) []Flaw {
	if s.isNewer || !s.isRelease {
		severity = Doubtful
	}
	return []Flaw{{Text: fmt.Sprintf(format, args...), Severity: severity}}
}

// converted lists the keys of kubeadm's v1beta4 that kluster translates for older versions.
var converted = []string{"ClusterConfiguration.encryptionAlgorithm"}

// checkStruct returns the unknown keys and the wrong types in the structure at a path.
func (s schema) checkStruct(path string, fields object) []Flaw {
	var flaws []Flaw
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		at, value := path+"."+key, fields[key]
		typ, isKnown := s.types[path][key]
		_, isFlags := argsOf(value)
		if value == nil || slices.Contains(converted, at) || isKnown && argLists[key] && isFlags {
			continue
		}
		if isKnown {
			flaws = append(flaws, s.checkValue(at, typ, value)...)
		} else {
			flaws = append(flaws, s.unknown(path, key)...)
		}
	}
	return flaws
}

func (s schema) unknown(path, key string) []Flaw {
	nearest := suggest.Nearest(key, slices.Sorted(maps.Keys(s.types[path])))
	if nearest == "" && s.isNewer {
		return nil
	}

	kind, within, _ := strings.Cut(path+"."+key, ".")
	text := fmt.Sprintf("%s has no key %q in Kubernetes %s", kind, within, s.minor)
	if nearest != "" {
		text += fmt.Sprintf("; did you mean %q?", nearest)
	}
	if s.elsewhere[path+"."+key] {
		return s.flaw(Doubtful, "%s", text)
	}
	return s.flaw(Ignored, "%s", text)
}

// typeNames has the names of the table's types, and of the types of values.
var typeNames = map[string]string{
	"string": "a string", "bool": "a boolean", "int": "an integer", "number": "a number",
	"list": "a list", "map": "a mapping", "struct": "a mapping",
}

// checkValue checks a value against a type of the table, such as "list:struct".
func (s schema) checkValue(path, typ string, value any) []Flaw {
	want, element, _ := strings.Cut(typ, ":")
	if value == nil || want == "any" {
		return nil
	}
	got := typeOf(value)
	if typeNames[got] != typeNames[want] && (got != "int" || want != "number") {
		return s.flaw(Fatal, "%s must be %s, not %s", path, typeNames[want], typeNames[got])
	}

	var flaws []Flaw
	fields, _ := value.(object)
	items, _ := value.([]any)
	switch want {
	case "struct":
		flaws = s.checkStruct(path, fields)
	case "map":
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			flaws = append(flaws, s.checkValue(path+".*", element, fields[key])...)
		}
	case "list":
		for _, item := range items {
			flaws = append(flaws, s.checkValue(path, element, item)...)
		}
	}
	return flaws
}

// typeOf returns the type of a value that was decoded from JSON.
func typeOf(value any) string {
	switch v := value.(type) {
	case string:
		return "string"
	case bool:
		return "bool"
	case []any:
		return "list"
	case float64:
		if v == math.Trunc(v) {
			return "int"
		}
		return "number"
	}
	return "map"
}

// CheckKubeletFile returns the flaws that a kubelet's configuration file has in a Kubernetes version.
func CheckKubeletFile(text []byte, version string) ([]Flaw, error) {
	var doc object
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, fmt.Errorf("invalid YAML: %w", err)
	}
	return schemaOf(version).checkStruct(string(kubeletKind), doc), nil
}
