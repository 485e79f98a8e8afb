package create

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestSettleKubelets(t *testing.T) {
	for name, tc := range map[string]struct {
		cluster, asked, substitute string
		want                       string
		fails                      bool
	}{
		"available":                        {cluster: "v1.37.3", asked: "v1.36.8", want: "v1.36.8"},
		"substituted":                      {cluster: "v1.37.3", asked: "v1.36.1", substitute: "v1.36.8", want: "v1.36.8"},
		"explicit":                         {cluster: "v1.37.3", asked: "v1.36.1", fails: true},
		"substitute is the cluster's":      {cluster: "v1.36.8", asked: "v1.36.1", substitute: "v1.36.8"},
		"substitute is newer":              {cluster: "v1.36.3", asked: "v1.36.1", substitute: "v1.36.8"},
		"cluster was substituted downward": {cluster: "v1.26.13", asked: "v1.26.14"},
	} {
		nodes := []clusterconfig.Node{{}, {KubernetesVersion: tc.asked}, {KubernetesVersion: tc.asked}}
		cfg := &clusterconfig.Cluster{KubernetesVersion: tc.cluster, Nodes: nodes, Substitutes: map[string]string{tc.asked: tc.substitute}}
		var opened []string
		err := settleKubelets(clustertest.Env(t, nil), cfg, func(version, _ string) error {
			if version != "v1.36.8" {
				return download.ErrUnavailable
			}
			opened = append(opened, version)
			return nil
		})
		if (err != nil) != tc.fails || nodes[1].KubernetesVersion != tc.asked {
			t.Errorf("%s: got %v, and the caller's nodes are %v", name, err, nodes)
		}
		if got := cfg.Nodes; err == nil && (got[1].KubernetesVersion != tc.want || got[2].KubernetesVersion != tc.want || !slices.Equal(opened, slices.DeleteFunc([]string{tc.want}, func(v string) bool { return v == "" }))) {
			t.Errorf("%s: opened %v for %v, want %q", name, opened, got, tc.want)
		}
	}
}
