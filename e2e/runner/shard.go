package runner

import (
	"cmp"
	"slices"

	"github.com/kluster-project/kluster/e2e/timings"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// unit is a single spec or a group of specs that must run together.
type unit struct {
	specs   []Spec
	serial  bool
	seconds float64
}

// Shards splits a plan across clusters. The procs slice holds each cluster's number of parallel
// processes. The last cluster gets all Serial specs. Each other spec, starting with the longest,
// goes to the least loaded cluster. A shard may be empty.
func (p Plan) Shards(procs []int, seconds map[string]float64) []Plan {
	shards := slices.Repeat([]Plan{{Description: p.Description}}, len(procs))
	load := make([]float64, len(procs))
	last := len(procs) - 1
	add := func(u unit, to, parallelism int) {
		shards[to].Specs = append(shards[to].Specs, u.specs...)
		load[to] += u.seconds / float64(parallelism)
	}
	units := p.units(seconds)
	for _, u := range xslices.Filter(units, func(u unit) bool { return u.serial }) {
		add(u, last, 1)
	}
	for _, u := range xslices.Filter(units, func(u unit) bool { return !u.serial }) {
		to := slices.Index(load, slices.Min(load))
		add(u, to, max(1, procs[to]))
	}
	return shards
}

// units splits the specs into groups that can run independently, slowest group first.
func (p Plan) units(seconds map[string]float64) []unit {
	var units []unit
	groups := map[string]int{}
	seconds = p.seconds(seconds)
	for _, s := range p.Specs {
		at, ok := groups[s.Group]
		if !ok || s.Group == "" {
			at = len(units)
			groups[s.Group] = at
			units = append(units, unit{})
		}
		u := &units[at]
		u.specs, u.serial, u.seconds = append(u.specs, s), u.serial || s.Serial, u.seconds+seconds[s.Name]
	}
	slices.SortStableFunc(units, func(a, b unit) int { return cmp.Compare(b.seconds, a.seconds) })
	return units
}

// seconds returns the expected duration of each planned spec, defaulting to timings.Unknown.
func (p Plan) seconds(known map[string]float64) map[string]float64 {
	all := make(map[string]float64, len(p.Specs))
	for _, s := range p.Specs {
		all[s.Name] = timings.Unknown
		if took, ok := known[s.Name]; ok {
			all[s.Name] = took
		}
	}
	return all
}
