package lists

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestLists(t *testing.T) {
	in := []string{"b a", "", "c", "b a"}
	for name, test := range map[string]struct{ got, want []string }{
		"Map":            {Map(in, strings.ToUpper), []string{"B A", "", "C", "B A"}},
		"FlatMap":        {FlatMap(in, strings.Fields), []string{"b", "a", "c", "b", "a"}},
		"Filter":         {Filter(in, func(s string) bool { return len(s) > 1 }), []string{"b a", "b a"}},
		"Distinct":       {Distinct(in), []string{"b a", "c"}},
		"empty Map":      {Map([]string{}, strings.ToUpper), nil},
		"empty FlatMap":  {FlatMap([]string{""}, strings.Fields), nil},
		"empty Distinct": {Distinct([]string{""}), nil},
		"input":          {in, []string{"b a", "", "c", "b a"}},
	} {
		if diff := cmp.Diff(test.want, test.got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
