package reset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestFilesOutsideVolumesAreReportedOrCostAPoolItsCluster(t *testing.T) {
	const files = " files outside its volumes (container c: /rows and 1 more)"
	for name, c := range map[string]struct {
		plan              plan
		compares          string
		wantLost, wantErr string
	}{
		"a reset that keeps the pod": {},
		"a reset that restarts it": {
			plan: plan{restarts: keysOf("db")}, compares: "[db] []", wantLost: "pod ns/db lost" + files,
		},
		"a pool that restarts it": {
			plan: plan{restarts: keysOf("db"), isPooled: true}, compares: "[db] [client]", wantErr: "pod ns/db lost" + files,
		},
		"a pool that keeps it": {
			plan: plan{isPooled: true}, compares: "[] [client db]", wantErr: "pod ns/db has changed" + files,
		},
		"a pool in which no test ran": {plan: plan{isPooled: true, isUnused: true}},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			w.seen.nodes["a"] = *n
			request := w.goal.filesToCompare("a", w.seen, c.plan)
			if request == nil {
				if c.compares != "" {
					t.Fatalf("compares nothing, want %s", c.compares)
				}
				return
			}
			if got := fmt.Sprint(request.Restarted, request.Kept); got != c.compares {
				t.Errorf("compares %s, want %s", got, c.compares)
			}
			r := &reset{goal: w.goal, plan: c.plan}
			var gotLost, gotErr string
			if err := r.noteFiles([]agentapi.FileChange{{Pod: "db", Container: "c", Paths: []string{"/rows"}, Count: 2}}); err != nil {
				gotErr, _, _ = strings.Cut(err.Error(), ";")
			}
			for _, lost := range r.result.LostFiles {
				gotLost, _, _ = strings.Cut(lost.String(), ";")
			}
			if gotLost != c.wantLost || gotErr != c.wantErr {
				t.Errorf("got the warning %q and the error %q, want %q and %q", gotLost, gotErr, c.wantLost, c.wantErr)
			}
		})
	}
}
