package create

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

// creating is a create of a cluster that has made nothing yet.
func creating(env *cluster.Env, cfg *clusterconfig.Cluster) *creation {
	return &creation{Batch: provision.New(env, cfg)}
}

func wanted(t *testing.T, name string, nodes int) Options {
	t.Helper()
	return Options{Config: clustertest.Config(t, name, nodes), Wait: 10 * time.Second, Kubeconfig: filepath.Join(t.TempDir(), "config")}
}

// labCreate is a create of a cluster of two nodes.
func labCreate(t *testing.T, l *clustertest.Lab, name string) Options {
	t.Helper()
	opt := wanted(t, name, 2)
	opt.Kubeconfig = l.Config
	return opt
}
