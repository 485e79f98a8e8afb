package plan

import "strings"

// lastLabels lists, in order, the labels that Kubernetes v1.37 and later move to the end of a spec
// name. In earlier versions, a label appears where the spec declared it.
var lastLabels = []string{"Alpha", "Beta", "Conformance", "Disruptive", "Feature:OffByDefault", "Flaky", "NodeConformance", "Serial", "Slow"}

// Renamed converts a spec name from any Kubernetes version to the form used since v1.37.
func Renamed(name string) string {
	name = strings.ReplaceAll(name, "][", "] [") // before v1.29, the spaces around tags are irregular
	name = strings.Join(strings.Fields(name), " ")
	last := ""
	for _, label := range lastLabels {
		if text := " [" + label + "]"; strings.Contains(name, text) {
			name = strings.ReplaceAll(name, text, "")
			last += text
		}
	}
	return name + last
}
