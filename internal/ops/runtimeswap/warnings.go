package runtimeswap

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/runtimesettings"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// Warnings returns the lines that describe what is known before a swap: the risks, containerd's
// deprecations, the lost settings and defaults, and the new runtime's limitations.
func Warnings(results []Swapped) []string {
	var risks []string
	for _, result := range results {
		for _, risk := range result.Risks {
			risks = append(risks, fmt.Sprintf("warning: %s %s", risk.Ref, risk.Reason))
		}
	}
	return xslices.Distinct(slices.Concat(risks, settingWarnings(results), runtimeNotes(results)))
}

// runtimeNotes returns the lines of Warnings that a swap prints first. The others stand beside the verdict.
func runtimeNotes(results []Swapped) []string {
	var deprecations, defaults, limits []string
	for _, result := range results {
		for _, deprecation := range result.Deprecations {
			if deprecation.ID != hostDeprecation {
				deprecations = append(deprecations, "containerd warns: "+deprecation.Message)
			}
		}
		defaults = append(defaults, xslices.Map(result.LostDefaults, func(text string) string { return "  - " + text })...)
		limits = append(limits, result.Notes...)
		if len(result.Limits) > 0 {
			limits = append(limits, "limitations of the new runtime: "+strings.Join(result.Limits, "; "))
		}
	}

	if len(defaults) > 0 {
		defaults = slices.Insert(defaults, 0, "with the new runtime's defaults, containers lose:")
	}
	return xslices.Distinct(slices.Concat(deprecations, defaults, limits))
}

func settingWarnings(results []Swapped) []string {
	var texts []string
	nodes := map[string][]string{}
	for _, result := range results {
		for _, setting := range result.LostSettings {
			text := runtimesettings.Describe(setting.Source, setting.Keys)
			texts = append(texts, text)
			nodes[text] = append(nodes[text], result.Node)
		}
	}

	return xslices.Map(xslices.Distinct(texts), func(text string) string {
		return fmt.Sprintf("warning: your settings stop applying on %s: %s", strings.Join(nodes[text], ", "), text)
	})
}

// registryWarnings returns a line for each lost registry, with the first node's error.
func registryWarnings(swapped []*swap) []string {
	var all []LostRegistry
	nodes, users := map[string][]string{}, map[string][]workload.Ref{}
	for _, s := range swapped {
		for _, lost := range s.lostRegistries {
			if nodes[lost.Registry] == nil {
				all = append(all, lost)
			}
			nodes[lost.Registry] = append(nodes[lost.Registry], s.node.Name)
			users[lost.Registry] = append(users[lost.Registry], lost.Workloads...)
		}
	}

	return xslices.Map(all, func(lost LostRegistry) string {
		names := xslices.Map(xslices.Distinct(users[lost.Registry]), workload.Ref.String)
		return fmt.Sprintf("warning: %s on %s cannot pull from %s, the registry of %s: %s", swapped[0].to.RuntimeText(),
			strings.Join(nodes[lost.Registry], ", "), lost.Registry, strings.Join(names, ", "), lost.Error)
	})
}
