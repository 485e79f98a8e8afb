package create

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// creating returns a creation on which no step has run yet.
func creating(env *cluster.Env, cfg *clusterconfig.Cluster) *creation {
	return &creation{batch: provision.New(env, cfg)}
}

func wanted(t *testing.T, name string, nodes int) Options {
	t.Helper()
	return Options{Config: clustertest.Config(t, name, nodes), Wait: 10 * time.Second, Kubeconfig: filepath.Join(t.TempDir(), "config")}
}

// labCreate returns the options for creating a two-node cluster in a lab.
func labCreate(t *testing.T, l *clustertest.Lab, name string) Options {
	t.Helper()
	opt := wanted(t, name, 2)
	opt.Kubeconfig = l.Config
	return opt
}

func placed(env *cluster.Env, cfg *clusterconfig.Cluster) *provision.Placed {
	return provision.NewPlaced(provision.NewImaged(provision.New(env, cfg)), cluster.Facts{})
}
