package plan

import (
	"regexp"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
)

func TestPastedNamesSelectTheirSpecs(t *testing.T) {
	const (
		dns     = "[sig-network] DNS works (udp)"
		slowDNS = dns + " [Slow]"
		job     = "[sig-apps] Job runs c++ [Serial]"
	)
	names := []string{dns, slowDNS, job}
	for _, tc := range []struct {
		name, value string
		want        []string
	}{
		{"a full name that starts another", dns, []string{dns}},
		{"a full name that is not a regular expression", job, []string{job}},
		{"a tag", "[sig-network]", []string{dns, slowDNS}},
		{"a part with parentheses", "works (udp)", []string{dns, slowDNS}},
		{"tags in a regular expression", "[Slow]|[Serial]", []string{slowDNS, job}},
		{"escaped tags", `\[Slow\]|\[Serial]`, []string{slowDNS, job}},
		{"character classes", "[Jj]ob [a-z0-9]+", []string{job}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := Literal(report.Filter{Focus: []string{tc.value}, Skip: []string{tc.value}}, names)
			if got := matching(names, report.Filter{Focus: f.Focus}); !slices.Equal(got, tc.want) {
				t.Errorf("--focus selects %q, want %q", got, tc.want)
			}
			if got := matching(tc.want, report.Filter{Skip: f.Skip}); len(got) > 0 {
				t.Errorf("--skip leaves %q, want none of them", got)
			}
		})
	}
}

func TestListedSpecIsFoundByItsNewerName(t *testing.T) {
	const listed = "pods run [NodeConformance] [Conformance]"
	suite := Suite{Specs: []string{listed, "other"}}
	got, err := suite.Filter(report.Filter{Skip: []string{regexp.QuoteMeta(Renamed(listed))}})
	if want := []string{"other$"}; err != nil || !slices.Equal(got.Focus, want) {
		t.Errorf("got %q, %v; want %q", got.Focus, err, want)
	}
}
