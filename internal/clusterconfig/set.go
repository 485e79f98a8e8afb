package clusterconfig

import (
	"reflect"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"
)

// unsettable are the fields that --set cannot change.
var unsettable = []string{"apiVersion", "kind", "nodes", "patches"}

// set applies "FIELD=VALUE" overrides, where FIELD is a dotted path, as in "networking.cni=none".
func (w *rawConfig) set(settings []string, p *problems) {
	for _, setting := range settings {
		flag := "--set " + setting
		path, value, _ := strings.Cut(setting, "=")
		keys := strings.Split(path, ".")
		switch {
		case value == "":
			p.add(flag, "use FIELD=VALUE, such as networking.cni=none", "missing value")
			continue
		case slices.Contains(unsettable, keys[0]):
			p.add(flag, "use --config", "%s can only be set in a configuration file", keys[0])
			continue
		}
		p.given(path, flag)
		tree := &yaml.Node{Kind: yaml.ScalarNode, Value: value}
		for _, key := range slices.Backward(keys) {
			tree = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, tree}}
		}
		decodeValue(tree, reflect.ValueOf(&w.Cluster).Elem(), "", p)
	}
}
