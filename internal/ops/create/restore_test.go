package create

import (
	"errors"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

func TestOnlyAMissingStockImageIsReplaced(t *testing.T) {
	const missing = nodespec.ImageRepository + ":v1.36.3-0123456789ab"
	for name, isOwn := range map[string]bool{"stock": false, "own": true} {
		t.Run(name, func(t *testing.T) {
			cfg := clustertest.Config(t, "c", 1)
			cfg.Image = missing
			from := &snapshotfmt.Snapshot{}
			from.Setup.Config = cfg.Record()
			from.Setup.IsImageOwn = isOwn

			err := checkSavedImage(t.Context(), provision.New(clustertest.Env(t, clustertest.Engine(t)), cfg), from)
			if isOwn && (err == nil || !strings.Contains(err.Error(), missing)) {
				t.Errorf("got %v, want an error that names %s", err, missing)
			}
			if !isOwn && (err != nil || cfg.Image != "") {
				t.Errorf("got the image %q and error %v, want the default image", cfg.Image, err)
			}
		})
	}
}

func TestAHostPortThatIsNotRestoredFailsTheCreate(t *testing.T) {
	from := &snapshotfmt.Snapshot{}
	from.Setup.Ports = []snapshotfmt.Port{{HostPort: 8080, Port: 80, Service: "x/gone"}}
	env := clustertest.NewCluster(t, clustertest.ThreeControlPlanes).Env
	c := &creation{opt: Options{From: from}, batch: provision.New(env, clustertest.Config(t, "c", 3))}

	if err := c.restorePorts(t.Context()); err != nil {
		t.Fatal(err)
	}

	err := c.outcome.Err("created", nil)
	if !errors.Is(err, outcome.ErrNotReady) || !strings.Contains(err.Error(), "cannot restore host port 8080") {
		t.Errorf("got %v, want a cluster that is not ready because of port 8080", err)
	}
}
