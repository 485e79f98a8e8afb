package plan

import "strings"

// lastLabels lists the labels that Kubernetes v1.37 and later append to spec names, in order.
// Earlier versions leave each label where it was declared.
var lastLabels = []string{"Alpha", "Beta", "Conformance", "Disruptive", "Feature:OffByDefault", "Flaky", "NodeConformance", "Serial", "Slow"}

// Renamed converts a spec name from any Kubernetes version to the form used since v1.37.
func Renamed(name string) string {
	last := ""
	for _, label := range lastLabels {
		if text := " [" + label + "]"; strings.Contains(name, text) {
			name = strings.ReplaceAll(name, text, "")
			last += text
		}
	}
	return name + last
}
