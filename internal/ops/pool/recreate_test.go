package pool

import (
	"encoding/json"
	"net/netip"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestRecreateNeverHandsOutAUsedCluster(t *testing.T) {
	recreate := Options{Recreate: true}
	replaced := []string{"delete " + first, "create " + first}
	for name, c := range map[string]struct {
		before                Options
		noBackground          bool
		change                func(w world)
		inBackground, atLease []string
	}{
		"in the background":         {before: recreate, inBackground: replaced, atLease: []string{"confirm " + first}},
		"without that process":      {before: recreate, noBackground: true, atLease: replaced},
		"after a lease with resets": {inBackground: []string{"reset " + first}, atLease: replaced},
		"with a new build": {
			before: recreate, change: func(w world) { w.image = "new" }, inBackground: replaced, atLease: replaced,
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				l := w.lease(c.before)
				w.must(l.KeepEvidence(t.TempDir(), "test"))
				w.must(l.Release(t.Context()))
				w.wantCalls("create " + first)
				if !c.noBackground {
					w.maintain()
					w.pass(time.Second)
				}
				w.wantCalls(c.inBackground...)
				if c.change != nil {
					c.change(w)
				}
				w.lease(recreate)
				w.wantCalls(c.atLease...)
			})
		})
	}
}

func TestTheBackgroundCreatesNothingFromChangedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.must(w.lease(Options{Recreate: true}).Release(t.Context()))
		w.inputs = "edited"
		w.maintain()
		w.pass(time.Second)
		w.wantCalls("create " + first)
		if w.record(first).Clean {
			t.Error("the used cluster is clean, want it left to the next lease")
		}
	})
}

func TestARecipeHoldsTheWholeConfiguration(t *testing.T) {
	examples, _ := filepath.Glob("../../../configs/examples/*.yaml")
	if len(examples) == 0 {
		t.Fatal("found no examples")
	}
	for _, file := range examples {
		t.Run(filepath.Base(file), func(t *testing.T) {
			options := clusterconfig.Options{KubernetesVersions: []string{"v1.36.3"}, Runtimes: []string{"containerd"}}
			want, err := clusterconfig.Load(file, nil, clusterconfig.Flags{}, options)
			if err != nil {
				t.Fatal(err)
			}
			q := request{Options: Options{Config: want, Recreate: true}}
			var read recipe
			if err := json.Unmarshal(encode.JSON(q.recipe()), &read); err != nil {
				t.Fatal(err)
			}
			got := read.config()
			got.Notes = want.Notes
			addresses := cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), addresses); diff != "" {
				t.Errorf("configuration (-want +got):\n%s", diff)
			}
		})
	}
}
