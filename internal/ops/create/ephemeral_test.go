package create

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestEphemeralIsMarkedFromTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ephemeral := range []bool{true, false} {
			p := clustertest.Engine(t) // with this fake engine, Run fails after creating the nodes
			opt := wanted(t, "c", 1)
			opt.Config.Ephemeral, opt.Retain = ephemeral, true
			env := clustertest.Env(t, p)
			if _, err := Run(t.Context(), env, opt); err == nil {
				t.Fatal("created")
			}
			if info, err := clusterstate.Inspect(t.Context(), env, "c"); err != nil || info.Ephemeral != ephemeral {
				t.Errorf("ephemeral %v: got %+v, %v", ephemeral, info, err)
			}
		}
	})
}

func TestSummaryNotesEphemeralCluster(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	for _, ephemeral := range []bool{true, false} {
		b := placed(clustertest.Env(t, p), wanted(t, "c", 1).Config)
		b.Cfg.Ephemeral = ephemeral
		s, err := summarize(t.Context(), b, &site{}, nil, "")
		if err != nil || slices.Contains(s.Notes, ephemeralNote) != ephemeral {
			t.Errorf("ephemeral %v: got %+v, %v", ephemeral, s, err)
		}
	}
}
