package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestSuitesAreInTheLevelsOfTheirLabels(t *testing.T) {
	inRepository(t)
	for label, l := range map[string]*level{"Gate": gate, "Change": change} {
		labeled, err := withLabel(suites, label)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range labeled {
			if s.dir == "" && !l.includes(s) {
				t.Errorf("suite %s uses the label %s, but is not in the %s level", s.name, label, l.name)
			}
		}
	}
}

// knownExcess is how many minutes a level is over its budget, as docs/figures.md reports. It must not grow.
var knownExcess = map[*level]float64{release: 152}

func TestStoredMinutesFitTheBudgets(t *testing.T) {
	inRepository(t)
	for _, l := range levels {
		t.Run(l.name, func(t *testing.T) {
			p, err := levelPlan(l, "", "1/1")
			if err != nil {
				t.Fatal(err)
			}
			for _, s := range p.suites {
				if got := p.expected(s); got <= 0 || got > shardBudget {
					t.Errorf("%s has %.1f minutes for %s, want more than 0 and at most %d", storedFile, got, s.name, shardBudget)
				}
			}
			if got, limit := p.expected(p.suites...), l.budget+knownExcess[l]; got > limit {
				t.Errorf("got %.0f minutes, want at most %.0f", got, limit)
			}
		})
	}
}

func TestEveryGuideHasAJourney(t *testing.T) {
	inRepository(t)
	page, err := os.ReadFile(journeysPage)
	if err != nil {
		t.Fatal(err)
	}
	var rows string
	for _, row := range journeyRow.FindAllStringSubmatch(string(page), -1) {
		rows += row[0]
		if _, err := change.suitesNamed([]string{row[1]}); err != nil {
			t.Errorf("journey %q: %v", row[2], err)
		}
	}

	withoutFeatures := []string{"architecture.md", "figures.md", "index.md", "terms.md", "testing.md"}
	guides, err := filepath.Glob("docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, guide := range guides {
		name := filepath.Base(guide)
		if !slices.Contains(withoutFeatures, name) && !strings.Contains(rows, "]("+name) {
			t.Errorf("no journey in %s links to %s", journeysPage, name)
		}
	}
}

func TestTestsOutsideTheLevelsHaveAReason(t *testing.T) {
	inRepository(t)
	page, err := os.ReadFile(journeysPage)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Tests that run only by name\n")
	section, _, _ = strings.Cut(section, "\n#")
	labeled, err := withLabel(suites, "ByName")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range suites {
		isOutside := s.level == nil || slices.Contains(namesOf(labeled), s.name)
		if isOutside && !strings.Contains(section, "`"+s.name+"`") {
			t.Errorf("%s does not say why tests of %s run only by name", journeysPage, s.name)
		}
	}
}

// storeFourSuites stores minutes for which only one split into two shards fits.
func storeFourSuites(t *testing.T) (names string) {
	t.Helper()
	t.Chdir(t.TempDir())
	writeFile(t, storedFile, minutesHeader+
		"release\tha\t30.0\tmeasured\nrelease\tkind\t70.0\testimated\nrelease\tpool\t5.0\tmeasured\nrelease\tsmoke\t44.0\tmeasured\n")
	return "ha kind pool smoke"
}

func TestShardsFollowTheMinutes(t *testing.T) {
	names := storeFourSuites(t)
	for part, want := range map[string][]string{"1/2": {"kind", "pool"}, "2/2": {"smoke", "ha"}} {
		t.Run(part, func(t *testing.T) {
			p, err := levelPlan(release, names, part)
			if got := namesOf(p.suites); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %q, %v, want %q", got, err, want)
			}
		})
	}
	for _, part := range []string{"", "2", "0/4", "5/4", "1/0", "a/b", "1/5"} {
		if _, err := levelPlan(release, names, part); err == nil {
			t.Errorf("shard %q was accepted", part)
		}
	}
}

func TestDryRunListsShardsThatFit(t *testing.T) {
	p, err := levelPlan(release, storeFourSuites(t), "1/1")
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := p.describe(&out); err != nil {
		t.Fatal(err)
	}

	const want = `SHARD=1/2: 75 minutes
  kind              70.0  estimated
  pool               5.0  measured
SHARD=2/2: 74 minutes
  smoke             44.0  measured
  ha                30.0  measured
release level: 149 of 480 minutes
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("dry run (-want +got):\n%s", diff)
	}
}

func TestALevelReportsAnExceededBudget(t *testing.T) {
	tests := []struct {
		name        string
		plan        plan
		took        float64
		wantWarning bool
	}{
		{name: "within", plan: plan{level: change}, took: 75},
		{name: "over", plan: plan{level: change}, took: 76, wantWarning: true},
		{name: "a whole release", plan: plan{level: release}, took: 76},
		{name: "a shard", plan: plan{level: release, isShard: true}, took: 76, wantWarning: true},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var out strings.Builder
			test.plan.reportBudget(&out, test.took)
			if strings.Contains(out.String(), "warning:") != test.wantWarning {
				t.Errorf("got %q, want a warning: %t", out.String(), test.wantWarning)
			}
		})
	}
}

func TestRecordReplacesOnlyWhatWasMeasured(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "stored", minutesHeader+"change\tha\t1.0\tmeasured\nrelease\tha\t9.0\testimated\n")
	writeFile(t, "measured", minutesHeader+"release\tha\t12.3\tmeasured\n")

	if err := recordMinutes("measured", "stored"); err != nil {
		t.Fatal(err)
	}

	got, err := os.ReadFile("stored")
	if want := minutesHeader + "change\tha\t1.0\tmeasured\nrelease\tha\t12.3\tmeasured\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
