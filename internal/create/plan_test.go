package create

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
)

func TestStepsRelyOnEarlierOnes(t *testing.T) {
	var earlier []string
	for _, s := range (&creation{Batch: provision.New(nil, &clusterconfig.Cluster{})}).plan() {
		for _, name := range s.After {
			if !slices.Contains(earlier, name) {
				t.Errorf("step %q is to follow %q, which does not stand before it", s.Name, name)
			}
		}
		if slices.Contains(earlier, s.Name) {
			t.Errorf("two steps are named %q", s.Name)
		}
		earlier = append(earlier, s.Name)
	}
}

func TestProgressLinesOfCreate(t *testing.T) {
	opt := wanted(t, "c", 3)
	c := &creation{Batch: provision.New(nil, opt.Config), opt: opt}
	var got []string
	for _, s := range c.plan() {
		if s.When == nil && s.Title != "" {
			got = append(got, s.Title)
		}
	}
	want := []string{"Running preflight checks", "Preparing the node image", "Starting 3 nodes", "Starting the control plane", "Waiting for nodes and DNS"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
