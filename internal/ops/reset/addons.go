package reset

import (
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/addon"
)

// addonOf returns the add-on that an object's labels name, or "".
func addonOf(o *object) string {
	labels := o.fields().GetLabels()
	if labels["app.kubernetes.io/managed-by"] == "kluster" { // the nodes install MetalLB themselves
		return "metallb"
	}
	return labels[addon.Label]
}

// addonNamespaces returns the add-on of each namespace that an add-on added.
func addonNamespaces(differences []difference) map[string]string {
	addons := map[string]string{}
	for _, d := range differences {
		if d.saved == nil && d.live.is(namespaces) {
			addons[d.live.fields().GetName()] = addonOf(d.live)
		}
	}
	return addons
}

// Summarize returns one line for each change, followed by one line for all objects of each add-on.
func Summarize(changes []Change) []string {
	var lines []string
	counts := map[string]int{}
	for _, c := range changes {
		if c.Addon == "" {
			lines = append(lines, c.String())
		} else {
			counts[c.Addon]++
		}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		lines = append(lines, fmt.Sprintf("kluster installed %s (%s)", name, status.Count(counts[name], "object")))
	}
	return lines
}
