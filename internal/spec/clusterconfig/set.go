package clusterconfig

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/configs/v1alpha1"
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

// CheckSet returns an error if --set and another flag give one field different values.
func (f Flags) CheckSet() error {
	for _, setting := range f.Set {
		if conflicts(reflect.ValueOf(f.asFields()), reflect.ValueOf(fieldsOfSet([]string{setting}))) {
			return fmt.Errorf("--set %s conflicts with another argument that sets the same field", setting)
		}
	}
	return nil
}

// asFields returns the flags that stand for one field each.
func (f Flags) asFields() v1alpha1.Cluster {
	fields := f.Fields
	fields.Name = f.Name
	fields.Image = f.Image
	fields.KubernetesVersion = f.KubernetesVersion
	fields.Runtime = f.Runtime
	fields.OCIRuntime = f.OCIRuntime
	return fields
}

// fieldsOfSet returns the fields that --set changes. It leaves out invalid settings.
func fieldsOfSet(settings []string) v1alpha1.Cluster {
	var w rawConfig
	w.set(settings, &problems{at: map[string]position{}, broken: map[string]bool{}})
	return w.Cluster
}

// conflicts reports whether two values of one type have a field that both set, to different values.
func conflicts(a, b reflect.Value) bool {
	if a.IsZero() || b.IsZero() {
		return false
	}
	if a.Kind() != reflect.Struct {
		return !reflect.DeepEqual(a.Interface(), b.Interface())
	}
	for i := range a.NumField() {
		if conflicts(a.Field(i), b.Field(i)) {
			return true
		}
	}
	return false
}
