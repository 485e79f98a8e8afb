package plan

import "testing"

func TestNarrowest(t *testing.T) {
	conformance := []string{"sig-network", "Conformance"}
	network := []string{"sig-network"}
	apps := []string{"sig-apps"}
	feature := []string{"sig-node", "Feature:UserNamespacesSupport"}
	binary := [][]string{conformance, network, apps, feature}
	tests := []struct {
		name   string
		wanted [][]string
		want   string
	}{
		{"conformance specs", [][]string{conformance}, "conformance"},
		{"one SIG", [][]string{conformance, network}, "sig-network"},
		{"two SIGs", [][]string{network, apps}, "pull-request"},
		{"a feature", [][]string{feature}, "all"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := Load().Narrowest(tt.wanted, binary); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}
