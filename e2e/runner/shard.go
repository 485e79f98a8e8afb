package runner

import (
	"cmp"
	"slices"

	"github.com/kluster-project/kluster/e2e/timings"
)

// Split divides a plan into shards that take about the same time. procs holds each shard's number
// of parallel processes. The first must not be 0; any other shard with 0 gets only Serial specs.
//
// The specs named in first go to the first shard. The parallel ones among them count as long (see
// Options.Long), so their durations overlap. The result does not depend on the order of the plan.
// A shard may be empty.
func (p Plan) Split(procs []int, first []string, seconds map[string]float64) []Plan {
	shards := make([]shard, len(procs))
	for i := range shards {
		shards[i] = shard{Plan: Plan{Description: p.Description}, procs: procs[i]}
	}
	for _, u := range p.units(first, seconds) {
		to := 0
		if !u.pinned {
			to = bestShard(shards, u)
		}
		shards[to].load = shards[to].with(u)
		shards[to].Specs = append(shards[to].Specs, u.specs...)
	}
	plans := make([]Plan, len(shards))
	for i, s := range shards {
		plans[i] = s.Plan
	}
	return plans
}

// unitKind says how a unit runs.
type unitKind int

const (
	longUnit unitKind = iota
	parallelUnit
	serialUnit
)

// unit is a single spec or a group of specs that must run together.
type unit struct {
	specs   []Spec
	kind    unitKind
	pinned  bool // to the first shard
	seconds float64
}

// rank orders the units for Split. Serial specs come last, because they can fill any shard.
func (u unit) rank() int {
	switch {
	case u.pinned:
		return 0
	case u.kind == parallelUnit:
		return 1
	}
	return 2
}

// load is the number of seconds that a shard needs for each kind of unit.
type load struct{ long, parallel, serial float64 }

func (l load) total() float64 { return max(l.long, l.parallel) + l.serial }

type shard struct {
	Plan
	procs int
	load  load
}

// with returns the load that the shard would have with u.
func (s shard) with(u unit) load {
	l := s.load
	switch u.kind {
	case longUnit:
		l.long = max(l.long, u.seconds)
	case parallelUnit:
		l.parallel += u.seconds / float64(s.procs)
	case serialUnit:
		l.serial += u.seconds
	}
	return l
}

// bestShard returns a shard that u does not delay, or else the one that would finish first with it.
func bestShard(shards []shard, u unit) int {
	best := 0
	for i, s := range shards {
		if u.kind == parallelUnit && s.procs == 0 {
			continue
		}
		total := s.with(u).total()
		if total == s.load.total() {
			return i
		}
		if total < shards[best].with(u).total() {
			best = i
		}
	}
	return best
}

// units splits the specs into groups that can run independently. They are sorted by rank, then
// slowest first, then by name.
func (p Plan) units(first []string, seconds map[string]float64) []unit {
	var units []unit
	groups := map[string]int{}
	for _, s := range p.Specs {
		at, ok := groups[s.Group]
		if !ok || s.Group == "" {
			at = len(units)
			groups[s.Group] = at
			units = append(units, unit{kind: parallelUnit})
		}
		u := &units[at]
		u.specs = append(u.specs, s)
		u.seconds += timings.Of(seconds, s.Name)
		u.pinned = u.pinned || slices.Contains(first, s.Name)
		if s.Serial {
			u.kind = serialUnit
		} else if s.isLong(first) {
			u.kind = longUnit
		}
	}
	slices.SortFunc(units, func(a, b unit) int {
		return cmp.Or(
			cmp.Compare(a.rank(), b.rank()),
			cmp.Compare(b.seconds, a.seconds),
			cmp.Compare(a.specs[0].Name, b.specs[0].Name),
		)
	})
	return units
}

// isLong reports whether the spec is one of the named ones, and can run in a process of its own.
func (s Spec) isLong(long []string) bool {
	return !s.Serial && s.Group == "" && slices.Contains(long, s.Name)
}
