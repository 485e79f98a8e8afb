package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// level is a fixed selection of tests. It includes the levels before it.
type level struct {
	name string
	// target is its make target, and labels its Ginkgo label filter.
	target, labels string
	// budget is in minutes, on two CPUs and with warm build caches.
	budget float64
}

var (
	gate    = &level{name: "gate", target: "test", labels: "gate", budget: 15}
	change  = &level{name: "change", target: "test-change", labels: "gate || change", budget: 75}
	release = &level{name: "release", target: "test-release", labels: "!bench && !by-name", budget: 480}

	levels = []*level{gate, change, release}
)

// shardBudget is the most minutes that a shard may take.
const shardBudget = 75

func (l *level) includes(s suite) bool {
	return s.level != nil && slices.Index(levels, s.level) <= slices.Index(levels, l)
}

// levelPlan returns one shard of a level's suites, or of those among them that are named.
func levelPlan(l *level, names, part string) (plan, error) {
	stored, err := readMinutes(storedFile)
	if err != nil {
		return plan{}, err
	}
	p := plan{level: l, target: l.target, levelLabels: l.labels, isThorough: l == release, stored: stored}

	p.suites, err = l.suitesNamed(splitNames(names))
	if err != nil {
		return plan{}, err
	}
	index, count, err := parseShard(part)
	if err != nil {
		return plan{}, err
	}
	if count > len(p.suites) {
		return plan{}, fmt.Errorf("invalid shard %q: the run has only %d suites", part, len(p.suites))
	}
	p.suites = p.shards(count)[index-1]
	p.isShard = count > 1
	return p, nil
}

func (l *level) suitesNamed(names []string) ([]suite, error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(suites), func(s suite) bool { return !l.includes(s) }), nil
	}
	selected, err := named(names...)
	if err != nil {
		return nil, err
	}
	for _, s := range selected {
		if !l.includes(s) {
			return nil, fmt.Errorf("suite %s is not in the %s level; run: make suite NAME=%[1]s", s.name, l.name)
		}
	}
	return selected, nil
}

func parseShard(part string) (index, count int, err error) {
	indexText, countText, _ := strings.Cut(part, "/")
	index, indexErr := strconv.Atoi(indexText)
	count, countErr := strconv.Atoi(countText)
	if indexErr != nil || countErr != nil || index < 1 || index > count {
		return 0, 0, fmt.Errorf("invalid shard %q: must be I/N with I from 1 to N, such as 2/4", part)
	}
	return index, count, nil
}

// expected returns the stored minutes of some suites in the plan's level.
func (p plan) expected(list ...suite) float64 {
	var sum float64
	for _, s := range list {
		sum += p.stored[minutesKey{p.level.name, s.name}].minutes
	}
	return sum
}

// shards splits the suites, longest first, by giving each to the shortest shard. The result depends only
// on the checkout, so that shards can run on different machines.
func (p plan) shards(count int) [][]suite {
	longestFirst := slices.Clone(p.suites)
	slices.SortStableFunc(longestFirst, func(a, b suite) int { return cmp.Compare(p.expected(b), p.expected(a)) })
	totals := make([]float64, count)
	shardOf := map[string]int{}
	for _, s := range longestFirst {
		shortest := slices.Index(totals, slices.Min(totals))
		totals[shortest] += p.expected(s)
		shardOf[s.name] = shortest
	}

	shards := make([][]suite, count)
	for _, s := range p.suites {
		shards[shardOf[s.name]] = append(shards[shardOf[s.name]], s)
	}
	return shards
}

// fittingShards returns the fewest shards that are each within shardBudget.
func (p plan) fittingShards() [][]suite {
	isTooLong := func(shard []suite) bool { return p.expected(shard...) > shardBudget }
	for count := 1; count < len(p.suites); count++ {
		if shards := p.shards(count); !slices.ContainsFunc(shards, isTooLong) {
			return shards
		}
	}
	return p.shards(len(p.suites))
}

// describe prints the dry run.
func (p plan) describe(out io.Writer) error {
	if p.level == nil {
		return errors.New("only a level has a dry run")
	}
	shards := p.fittingShards()
	for i, shard := range shards {
		if len(shards) > 1 {
			fmt.Fprintf(out, "SHARD=%d/%d: %.0f minutes\n", i+1, len(shards), p.expected(shard...))
		}
		for _, s := range shard {
			row := p.stored[minutesKey{p.level.name, s.name}]
			fmt.Fprintf(out, "  %-16s %5.1f  %s\n", s.name, row.minutes, row.source)
		}
	}
	fmt.Fprintf(out, "%s level: %.0f of %.0f minutes\n", p.level.name, p.expected(p.suites...), p.budget())
	return nil
}

func (p plan) budget() float64 {
	if p.isShard {
		return min(p.level.budget, shardBudget)
	}
	return p.level.budget
}

// reportBudget only warns, because no test may fail on a slow host.
func (p plan) reportBudget(out io.Writer, took float64) {
	fmt.Fprintf(out, "%s level: %.1f minutes, %.1f expected\n", p.level.name, took, p.expected(p.suites...))
	if took > p.budget() {
		fmt.Fprintf(out, "warning: the run exceeded its budget of %.0f minutes, which assumes warm build caches\n", p.budget())
	}
}
