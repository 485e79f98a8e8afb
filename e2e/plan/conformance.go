package plan

import (
	"errors"
	"fmt"
	"slices"

	yaml "go.yaml.in/yaml/v4"
	"k8s.io/apimachinery/pkg/util/sets"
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
		return nil, errors.New("reading the Kubernetes conformance list: the list is empty")
	}
	var names []string
	for i, c := range list {
		if c.Name == "" {
			return nil, fmt.Errorf("reading the Kubernetes conformance list: entry %d has no codename", i+1)
		}
		if slices.Contains(names, c.Name) {
			return nil, fmt.Errorf("reading the Kubernetes conformance list: %q is listed twice", c.Name)
		}
		names = append(names, c.Name)
	}
	return names, nil
}

// without returns the sorted, distinct elements of a that are not in b.
func without(a, b []string) []string { return sets.List(sets.New(a...).Delete(b...)) }
