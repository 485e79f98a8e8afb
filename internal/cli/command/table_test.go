package command

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestTableFit(t *testing.T) {
	table := Table{
		Head:     []string{"NAME", "AGE", "IMAGE", "NOTE"},
		Rows:     [][]string{{"a", "1s", "node:1", "the disk is full: run kluster prune"}, {"b", "2s", "node:2", "-"}},
		Optional: []string{"IMAGE", "AGE"},
	}
	for width, want := range map[int]string{
		57: `
NAME   AGE   IMAGE    NOTE
a      1s    node:1   the disk is full: run kluster prune
b      2s    node:2   -`,
		56: `
NAME   AGE   NOTE
a      1s    the disk is full: run kluster prune
b      2s    -`,
		35: `
NAME   NOTE
a      the disk is full:
       run kluster prune
b      -`,
	} {
		if diff := cmp.Diff(want[1:], strings.Join(table.Fit(width).Lines(), "\n")); diff != "" {
			t.Errorf("width %d (-want +got):\n%s", width, diff)
		}
	}
}

func TestWrapKeepsWordsWhole(t *testing.T) {
	for text, want := range map[string][]string{
		"":                    {""},
		"node-1,node-2":       {"node-1,", "node-2"},
		"a-very-long-name ok": {"a-very-long-name", "ok"},
		"ok a-very-long-name": {"ok", "a-very-long-name"},
	} {
		if diff := cmp.Diff(want, wrap(text, 10)); diff != "" {
			t.Errorf("%q (-want +got):\n%s", text, diff)
		}
	}
}
