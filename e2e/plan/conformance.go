package plan

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"
)

// ParseConformance returns the spec names in conformance.yaml, which each Kubernetes version ships
// in test/conformance/testdata.
func ParseConformance(data []byte) ([]string, error) {
	var list []struct {
		Name string `yaml:"codename"`
	}
	if err := yaml.Unmarshal(data, &list); err != nil {
		return nil, fmt.Errorf("reading the Kubernetes conformance list: %w", err)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("reading the Kubernetes conformance list: the list is empty")
	}
	var names []string
	seen := map[string]bool{}
	for i, c := range list {
		if c.Name == "" {
			return nil, fmt.Errorf("reading the Kubernetes conformance list: entry %d has no codename", i+1)
		}
		if seen[c.Name] {
			return nil, fmt.Errorf("reading the Kubernetes conformance list: %q is listed twice", c.Name)
		}
		seen[c.Name] = true
		names = append(names, c.Name)
	}
	return names, nil
}

// without returns the sorted, distinct elements of a that are not in b.
func without(a, b []string) []string {
	in := map[string]bool{}
	for _, name := range b {
		in[name] = true
	}
	var out []string
	for _, name := range a {
		if !in[name] {
			in[name] = true
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}
