package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

const (
	// storedFile has the minutes that the shards follow.
	storedFile = "hack/testrun/minutes.tsv"
	// measuredFile has the minutes of the last run, in the same format.
	measuredFile = "bin/test-results/minutes.tsv"

	minutesHeader = "level\tsuite\tminutes\tsource\n"
)

type minutesKey struct{ level, suite string }

type minutesRow struct {
	minutes float64
	// source is "measured" or "estimated".
	source string
}

// minutesTable holds how long each suite takes in each level.
type minutesTable map[minutesKey]minutesRow

func readMinutes(file string) (minutesTable, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	table := minutesTable{}
	for line := range strings.Lines(strings.TrimPrefix(string(text), minutesHeader)) {
		var key minutesKey
		var row minutesRow
		if _, err := fmt.Sscan(line, &key.level, &key.suite, &row.minutes, &row.source); err != nil {
			return nil, fmt.Errorf("%s: invalid line %q: %w", file, line, err)
		}
		table[key] = row
	}
	return table, nil
}

func (t minutesTable) write(file string) error {
	byName := func(a, b minutesKey) int { return cmp.Or(cmp.Compare(a.level, b.level), cmp.Compare(a.suite, b.suite)) }
	text := []byte(minutesHeader)
	for _, key := range slices.SortedFunc(maps.Keys(t), byName) {
		text = fmt.Appendf(text, "%s\t%s\t%.1f\t%s\n", key.level, key.suite, t[key].minutes, t[key].source)
	}
	return os.WriteFile(file, text, 0o644)
}

// recordMinutes replaces the stored rows that a run has measured.
func recordMinutes(measuredFile, storedFile string) error {
	measured, err := readMinutes(measuredFile)
	if err != nil {
		return fmt.Errorf("%w; first run a level without LABELS, ARGS or MATRIX", err)
	}
	stored, err := readMinutes(storedFile)
	if err != nil {
		return err
	}
	maps.Copy(stored, measured)
	return stored.write(storedFile)
}

// measured returns the minutes of the suites that passed. One that failed may have ended early.
func (r results) measured(l *level) minutesTable {
	table := minutesTable{}
	for _, t := range r.suites {
		if t.Action == "pass" {
			table[minutesKey{l.name, t.Package}] = minutesRow{minutes: t.Elapsed / 60, source: "measured"}
		}
	}
	return table
}
