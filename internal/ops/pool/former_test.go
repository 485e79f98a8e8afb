package pool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

const older = "pool-1n-1"

// addFormer adds a cluster with a record of format version 1. The fields are added to that record.
func (w world) addFormer(fields string) {
	w.t.Helper()
	w.existing[older] = "ID"
	text := fmt.Sprintf(`{"version": 1, "name": %q, "pool": "pool-1n", "creation": "ID", "complete": true, "since": "2000-01-01T00:00:00Z", %s}`, older, fields)
	w.must(writeFile(w.store.former.file(older), []byte(text)))
	w.must(os.Chtimes(w.store.former.file(older), time.Now(), time.Now()))
}

func (w world) wantTakenOver(want bool) {
	w.t.Helper()
	if _, err := os.Stat(w.store.former.file(older)); errors.Is(err, fs.ErrNotExist) != want {
		w.t.Errorf("the older release's record: error = %v, want it to be gone: %t", err, want)
	}
}

func TestLeaseTakesOverAVersion1Record(t *testing.T) {
	const images = `"base": "1n", "images": {"op": "old", "db": "same"}, `
	for name, test := range map[string]struct {
		fields, image string
		want          []string
	}{
		"idle":            {`"state": "idle"`, "", []string{"reset"}},
		"clean":           {`"state": "paused", "clean": true`, "", []string{"reset"}}, // its pods have not restarted
		"rebuilt image":   {images + `"state": "idle"`, "new", []string{"load op into"}},
		"before a reboot": {`"state": "leased", "holder": "boot/ns/7/1", "claim": "C"`, "", []string{"reset"}},
		"killed holder":   {`"state": "leased", "holder": "a/ns/9/1", "claim": "C", "evidence": "dir"`, "", []string{"save", "reset"}},
		"exited job":      {`"state": "resetting", "holder": "a/other/7/1", "claim": "C"`, "", []string{"reset"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.exit(w.process(9))
				w.addFormer(test.fields)
				w.image = test.image
				w.must(w.lease(Options{Size: 1}).Release(t.Context()))
				w.wantTakenOver(true)
				w.lease(Options{Size: 1})
				var want []string
				for _, verb := range append(test.want, "reset") {
					want = append(want, verb+" "+older)
				}
				w.wantCalls(want...)
			})
		})
	}
}

func TestOlderReleaseKeepsItsLease(t *testing.T) {
	for _, holder := range []string{"a/ns/7/1", "a/other/7/1"} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.addFormer(`"state": "leased", "claim": "C", "holder": "` + holder + `"`)
			w.pass(2 * DefaultIdle)
			w.lease(Options{})
			w.wantStates(map[string]State{older: Leased, first: Leased})
			w.wantTakenOver(false)

			_, err := w.Delete(t.Context(), DeleteOptions{Names: []string{older}, Force: true})
			w.must(err)
			w.wantCalls("create "+first, "delete "+older)
			w.wantTakenOver(true)
		})
	}
}

// An older Go API starts the newer binary in the background, and must not lose its pool to it.
func TestOnlyAWriteTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.addFormer(`"state": "idle"`)
		w.must(w.Maintain(t.Context()))
		w.wantStates(map[string]State{older: Idle})
		w.wantCalls()
		w.wantTakenOver(false)
	})
}

func TestOutdatedVersion1ClusterIsDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		opt := w.withConfig(Options{Config: clustertest.Config(t, "ignored", 1)})
		w.addFormer(`"state": "idle", "family": "` + hash(renamed(opt.Config, "pool")) + `"`)
		w.inputs = "ew"
		w.lease(opt)
		w.wantCalls("delete "+older, "create "+privateName("1new", 1))
	})
}
