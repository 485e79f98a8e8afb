package clusterconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/limit"
)

// resolveNode validates one entry of the node list. The caller sets its role and name.
func resolveNode(w *rawConfig, spec v1alpha1.Node, field string, o Options, p *problems) Node {
	checkLabels(spec.Labels, field+".labels", p)
	checkEnv(w, spec.Env, field+".env", p)
	return Node{
		Image:   spec.Image,
		Labels:  spec.Labels,
		Taints:  taints(spec.Taints, field+".taints", p),
		CPUs:    cpus(string(spec.CPUs), field+".cpus", p),
		Memory:  memory(spec.Memory, field+".memory", p),
		Mounts:  mounts(w, spec.ExtraMounts, field+".extraMounts", o, p),
		Ports:   ports(w, spec.ExtraPortMappings, field+".extraPortMappings", p),
		Env:     spec.Env,
		Devices: devices(spec.Devices, func(i int) string { return item(field+".devices", i) }, p),
	}
}

func checkLabels(labels map[string]string, field string, p *problems) {
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		at := item(field, key)
		if errs := validation.IsQualifiedName(key); len(errs) > 0 {
			p.add(at, "", "%q is not a valid label key: %s", shorten(key), reason(errs))
		}
		if errs := validation.IsValidLabelValue(labels[key]); len(errs) > 0 {
			p.add(at, "", "%q is not a valid label value: %s", shorten(labels[key]), reason(errs))
		}
	}
}

// reason returns the first message from a Kubernetes validation function, without the example
// values.
func reason(errs []string) string {
	first, _, _ := strings.Cut(errs[0], " (e.g.")
	return first
}

func checkEnv(w *rawConfig, env map[string]string, field string, p *problems) {
	for _, key := range slices.Sorted(maps.Keys(env)) {
		if errs := validation.IsEnvVarName(key); len(errs) > 0 {
			p.add(item(field, key), "", "%q is not a valid environment variable name", shorten(key))
		}
		if strings.ContainsAny(key, ".-") {
			w.notes = append(w.notes, fmt.Sprintf("%s: systemd does not pass variables with \".\" or \"-\" in their names to services", item(field, key)))
		}
		if strings.ContainsAny(env[key], "\x00\n") {
			p.add(item(field, key), "", "the value must be a single line")
		}
	}
}

var taintEffects = []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}

// taints validates a node's taints, preserving the difference between a nil list and an empty one.
func taints(specs []v1alpha1.Taint, field string, p *problems) []Taint {
	if specs == nil {
		return nil
	}
	out := []Taint{}
	for i, t := range specs {
		at := item(field, i)
		if errs := validation.IsQualifiedName(t.Key); len(errs) > 0 {
			p.add(at+".key", "", "%q is not a valid taint key: %s", shorten(t.Key), reason(errs))
		}
		if errs := validation.IsValidLabelValue(t.Value); len(errs) > 0 {
			p.add(at+".value", "", "%q is not a valid taint value: %s", shorten(t.Value), reason(errs))
		}
		if !slices.Contains(taintEffects, t.Effect) {
			p.add(at+".effect", nearestOrAll(t.Effect, taintEffects), "unknown taint effect %q", shorten(t.Effect))
		}
		if slices.ContainsFunc(out, func(o Taint) bool { return o.Key == t.Key && o.Effect == t.Effect }) {
			p.add(at, "", "duplicate taint %s:%s", t.Key, t.Effect)
		}
		out = append(out, Taint(t))
	}
	return out
}

// Minimum and maximum resource limits for a node. A node cannot start below the minimum, and a
// value above the maximum is probably a typo.
const (
	minCPUs, maxCPUs = 0.1, 4096
	minMemory        = 256 << 20
	maxMemory        = 1 << 50
)

func cpus(written, field string, p *problems) float64 {
	if written == "" {
		return 0
	}
	q, err := limit.Quantity(written)
	n := q.AsApproximateFloat64()
	switch {
	case err != nil:
		p.add(field, `use a value such as 2, "1.5" or "500m"`, "%q is not a valid CPU quantity", shorten(written))
	case n < minCPUs || n > maxCPUs:
		p.add(field, "", "must be from %v to %v CPUs, not %s", minCPUs, maxCPUs, shorten(written))
	}
	return n
}

func memory(written, field string, p *problems) int64 {
	if written == "" {
		return 0
	}
	q, err := limit.Quantity(written)
	n := q.Value()
	switch {
	case err != nil:
		p.add(field, `use a value such as "2Gi" or "512Mi"`, "%q is not a valid memory quantity", shorten(written))
	case n < minMemory || n > maxMemory:
		p.add(field, `use a value such as "2Gi" or "512Mi"`, "must be from 256Mi to 1Pi, not %s", shorten(written))
	}
	return n
}
