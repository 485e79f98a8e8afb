package kubeadm

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// keyTable has a line for each key of each kind: its path, and the first and last minor version that has it.
// hack/kubetables generates it.
//
//go:embed keys.tsv
var keyTable string

// UnknownKey is a key that kubeadm, the kubelet or kube-proxy ignores.
type UnknownKey struct {
	// Path starts with the kind, as in "ClusterConfiguration.apiserver".
	Path string
	// Minor is the Kubernetes version that lacks it, and Nearest a similar key or "".
	Minor, Nearest string
}

func (k UnknownKey) String() string {
	kind, key, _ := strings.Cut(k.Path, ".")
	text := fmt.Sprintf("%s has no key %q in Kubernetes %s", kind, key, k.Minor)
	if k.Nearest != "" {
		text += fmt.Sprintf("; did you mean %q?", k.Nearest)
	}
	return text
}

// schema holds the keys of one minor version.
type schema struct {
	minor string
	// keys maps the path of each structure to its keys. Other values, such as maps, may have any key.
	keys map[string][]string
	// isNewer is true if the version may have keys that the table lacks. Only near misses are unknown then.
	isNewer bool
}

// schemaOf returns the keys of a version, or those of the newest one in the table if version is "".
func schemaOf(version string) schema {
	var rows [][]string
	var newest string
	for line := range strings.Lines(keyTable) {
		if row := strings.Fields(line); row[0] != "#" {
			rows = append(rows, row)
			newest = slices.MaxFunc([]string{newest, row[2]}, semver.Compare)
		}
	}

	s := schema{minor: semver.MajorMinor(version), keys: map[string][]string{}}
	known := s.minor
	if s.minor == "" || semver.Compare(s.minor, newest) > 0 {
		known = newest
		s.isNewer = true
	}
	if s.minor == "" {
		s.minor = newest
	}

	for _, row := range rows {
		if semver.Compare(row[1], known) <= 0 && semver.Compare(known, row[2]) <= 0 {
			dot := strings.LastIndex(row[0], ".")
			s.keys[row[0][:dot]] = append(s.keys[row[0][:dot]], row[0][dot+1:])
		}
	}
	return s
}

// converted lists the keys of kubeadm's v1beta4 that kluster translates for older versions.
var converted = []string{"ClusterConfiguration.encryptionAlgorithm"}

// unknownIn returns the unknown keys in the value at a path.
func (s schema) unknownIn(path string, value any) []UnknownKey {
	var unknown []UnknownKey
	if list, isList := value.([]any); isList {
		for _, item := range list {
			unknown = append(unknown, s.unknownIn(path, item)...)
		}
	}

	known := s.keys[path]
	fields, _ := value.(object)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		at := path + "." + key
		if known == nil || fields[key] == nil || argLists[key] && slices.Contains(known, key) || slices.Contains(converted, at) {
			continue
		}
		if slices.Contains(known, key) {
			unknown = append(unknown, s.unknownIn(at, fields[key])...)
			continue
		}
		if nearest := suggest.Nearest(key, known); nearest != "" || !s.isNewer {
			unknown = append(unknown, UnknownKey{Path: at, Minor: s.minor, Nearest: nearest})
		}
	}
	return unknown
}

// UnknownKeys returns the keys in patches that a Kubernetes version ignores.
func UnknownKeys(p clusterconfig.Patches, version string) []UnknownKey {
	parsed, _ := parsePatches(p) // Render reports invalid patches
	if len(parsed.merges)+len(parsed.json) == 0 {
		return nil
	}

	s := schemaOf(version)
	var unknown []UnknownKey
	for _, patch := range parsed.merges {
		unknown = append(unknown, s.unknownIn(string(patch.kind), patch.body)...)
	}
	for _, patch := range parsed.json {
		for _, added := range additionsOf(patch) {
			unknown = append(unknown, s.unknownIn(patch.Kind, added)...)
		}
	}
	return unknown
}

// additionsOf returns what the operations of an RFC 6902 patch add, each as a document.
func additionsOf(patch clusterconfig.JSON6902) []any {
	var operations []object
	_ = yaml.Unmarshal([]byte(patch.Patch), &operations) // Render reports invalid patches

	var documents []any
	for _, operation := range operations {
		value := operation["value"]
		for _, key := range slices.Backward(strings.Split(str(operation, "path"), "/")) {
			if isIndex := strings.Trim(key, "-0123456789") == ""; !isIndex {
				value = object{key: value}
			}
		}
		documents = append(documents, value)
	}
	return documents
}

// UnknownKubeletKeys returns the keys in a kubelet's configuration file that a Kubernetes version ignores.
func UnknownKubeletKeys(text []byte, version string) ([]UnknownKey, error) {
	var doc object
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, fmt.Errorf("invalid YAML: %w", err)
	}
	return schemaOf(version).unknownIn(string(kubeletKind), doc), nil
}
