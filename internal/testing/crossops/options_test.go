package crossops

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/create"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

func wanted(t *testing.T, name string, nodes int) create.Options {
	t.Helper()
	return create.Options{Config: clustertest.Config(t, name, nodes), Wait: 10 * time.Second, Kubeconfig: filepath.Join(t.TempDir(), "config")}
}

// labCreate returns the options for creating a two-node cluster.
func labCreate(t *testing.T, l *clustertest.Lab, name string) create.Options {
	t.Helper()
	opt := wanted(t, name, 2)
	opt.Kubeconfig = l.Config
	return opt
}
