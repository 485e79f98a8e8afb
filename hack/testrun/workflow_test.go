package main

import (
	"os"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestJobLimitsFollowTheMinutes(t *testing.T) {
	inRepository(t)
	text, err := os.ReadFile(".github/workflows/test.yml")
	if err != nil {
		t.Fatal(err)
	}
	var workflow struct {
		Jobs map[string]struct {
			Limit float64 `json:"timeout-minutes"`
		}
	}
	if err := yaml.Unmarshal(text, &workflow); err != nil {
		t.Fatal(err)
	}

	// The stored minutes are for warm caches, and hosts with two CPUs differ by a factor of two.
	const slowHost = 2
	cases := []struct {
		name  string
		level *level
		// compiling is the minutes that the job needs to fill empty caches.
		compiling float64
	}{
		{name: "readme", level: gate, compiling: 30},
		{name: "change-level", level: change, compiling: 60},
		{name: "release-level", level: release, compiling: 60},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			p, err := levelPlan(c.level, "", "1/1")
			if err != nil {
				t.Fatal(err)
			}
			want := slowHost*min(p.expected(p.suites...), shardBudget) + c.compiling
			if got := workflow.Jobs[c.name].Limit; got < want || got > 1.5*want {
				t.Errorf("timeout-minutes is %.0f, want %.0f to %.0f", got, want, 1.5*want)
			}
		})
	}
}
