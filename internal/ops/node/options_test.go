package node

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/create"
)

func wanted(t *testing.T, name string, nodes int) create.Options {
	t.Helper()
	return create.Options{Config: clustertest.Config(t, name, nodes), Wait: 10 * time.Second, Kubeconfig: filepath.Join(t.TempDir(), "config")}
}
