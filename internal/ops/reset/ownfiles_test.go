package reset

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestAPodWhoseFilesATestHasChanged(t *testing.T) {
	for _, tt := range []struct {
		name                  string
		plan                  plan
		areBusy               bool
		compares              string
		wantRestart, wantsErr bool
	}{
		{name: "starts again", compares: "[ns/db]", wantRestart: true},
		{name: "starts again in a pool", plan: plan{isPooled: true}, compares: "[ns/db]", wantRestart: true},
		{name: "stays if it writes by itself", areBusy: true, compares: "[ns/db]"},
		{name: "costs a pool its cluster if it writes by itself", plan: plan{isPooled: true}, areBusy: true, compares: "[ns/db]", wantsErr: true},
		{name: "is not compared without restarts", plan: plan{policy: RestartNone}, compares: "[]"},
		{name: "costs a pool without restarts its cluster", plan: plan{policy: RestartNone, isPooled: true}, compares: "[ns/client ns/db]", wantsErr: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, n := application(t)
			n.Proofs["ID"].Pods["db"] = agentapi.SavedPod{HasFiles: true}
			w.seen.nodes["a"] = *n
			if got := fmt.Sprint(xslices.Map(w.goal.podsToCompare(w.seen, tt.plan), nameOf)); got != tt.compares {
				t.Errorf("compares %s, want %s", got, tt.compares)
			}
			r := &reset{goal: w.goal, plan: tt.plan}

			err := r.noteChangedFiles([]agentapi.FileChange{{Pod: "db", Paths: []string{"/rows"}, Count: 1, AreBusy: tt.areBusy}})

			if got := r.plan.changedPods.Len() > 0; got != tt.wantRestart || (err != nil) != tt.wantsErr {
				t.Errorf("got a restart: %t, and the error %v; want %t, and an error: %t", got, err, tt.wantRestart, tt.wantsErr)
			}
		})
	}
}

func TestLostFilesGiveStatus3(t *testing.T) {
	for want, change := range map[string]agentapi.FileChange{
		"pod ns/db lost files outside its volumes (container c: /rows and 1 more)": {Container: "c"},
		`emptyDir "scratch" of pod ns/db has lost its data`:                        {Dir: scratchDir},
	} {
		w, n := application(t)
		w.seen.nodes["a"] = *n
		r := &reset{goal: w.goal, seen: w.seen, first: w.seen, plan: plan{restarts: keysOf("db")}}
		change.Pod, change.Paths, change.Count = "db", []string{"/rows"}, 2

		if err := r.noteLostFiles([]agentapi.FileChange{change}); err != nil {
			t.Fatal(err)
		}
		r.completeResult()

		if err := r.result.err("it"); failure.Code(err) != failure.CodeTests || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want status 3 and %q", err, want)
		}
	}
}

func TestAPoolDoubtsARestartedPodWhoseFilesAreHidden(t *testing.T) {
	for _, tt := range []struct {
		name     string
		plan     plan
		wantsErr bool
	}{
		{name: "a reset"},
		{name: "a pool", plan: plan{isPooled: true}, wantsErr: true},
		{name: "a pool that restarts all pods", plan: plan{isPooled: true, policy: RestartAll}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, _ := application(t)
			r := &reset{goal: w.goal, plan: tt.plan}

			err := r.noteLostFiles([]agentapi.FileChange{{Pod: "db", Container: "c", AreHidden: true}})

			if isNamed := len(r.result.Unchecked) == 1; (err != nil) != tt.wantsErr || isNamed == tt.wantsErr {
				t.Errorf("got the error %v and the pods %q, want an error: %t, and otherwise the pod", err, r.result.Unchecked, tt.wantsErr)
			}
		})
	}
}

func TestAnUnrecordedEmptyDirIsLostIfItHasFewerFiles(t *testing.T) {
	for filesAfterwards, want := range []VolumeAction{VolumeRestoredEmpty, VolumeUnrecorded} {
		r := restartingDatabase(t, func(agentapi.Request) agentapi.Reply {
			return agentapi.Reply{Volumes: []agentapi.Volume{{Dir: scratchDir, Pod: "db", Files: filesAfterwards}}}
		})
		r.first, r.goal.emptyDirs = r.seen, nil
		clear(r.seen.nodes["a"].Proofs)

		if err := r.findEmptiedVolumes(t.Context()); err != nil {
			t.Fatal(err)
		}

		if got := r.emptyDirResults()[0].Action; got != want {
			t.Errorf("with %d files instead of 1: got %q, want %q", filesAfterwards, got, want)
		}
	}
}
