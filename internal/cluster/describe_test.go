package cluster_test

import (
	"errors"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestNodesOfNoCluster(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	var missing *cluster.NotFoundError
	if _, err := cluster.Nodes(t.Context(), clustertest.Env(t, p), "d"); !errors.As(err, &missing) || missing.Hint() != "choose one of: c" {
		t.Errorf("err = %v", err)
	}
	if all, err := cluster.Nodes(t.Context(), clustertest.Env(t, p), ""); err != nil || len(all) != 3 {
		t.Errorf("all: %v, %v", all, err)
	}
}
