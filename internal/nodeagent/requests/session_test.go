//go:build linux

package requests

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestASessionRollsBackUnlessItCommits(t *testing.T) {
	tests := []struct {
		name string
		end  func(stdin *io.PipeWriter, call func(agentapi.Step))
		want string
	}{
		{"a closed input", func(stdin *io.PipeWriter, _ func(agentapi.Step)) { stdin.Close() }, "old"},
		{"silence", func(*io.PipeWriter, func(agentapi.Step)) {}, "old"},
		{"a commit after heartbeats", func(stdin *io.PipeWriter, call func(agentapi.Step)) {
			for range 2 * agentapi.SessionTimeout / agentapi.SessionHeartbeat {
				time.Sleep(agentapi.SessionHeartbeat)
				fmt.Fprintln(stdin)
			}
			call(agentapi.StepCommit.With(agentapi.BuildTransaction))
		}, "new"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t)
				n.write("/run/file", "old")
				n.write(agentapi.StagedDir+"/kubelet", "")
				in, stdin := io.Pipe()
				defer stdin.Close()
				served := make(chan error)
				go func() { served <- n.Serve(t.Context(), in, io.Discard) }()
				call := func(step agentapi.Step) {
					n.must(json.NewEncoder(stdin).Encode(agentapi.Request{step}))
					synctest.Wait()
				}

				call(agentapi.StepInstall.With(agentapi.Install{
					Transaction: agentapi.BuildTransaction,
					Edits:       []agentapi.Edit{agentapi.Write("/run/file", []byte("new"), 0o600)},
					Undo:        agentapi.Request{{Kind: "unknown"}, agentapi.StepRestart.With(agentapi.Restart{Units: []string{"kubelet"}})},
				}))
				expect(t, "the installed file", n.text("/run/file"), "new")
				tt.end(stdin, call)
				n.must(<-served)

				expect(t, "the file", n.text("/run/file"), tt.want)
				expect(t, "the kubelet was restarted", slices.Contains(n.commands, "start --no-block kubelet"), tt.want == "old")
				expect(t, "the staged binaries are left", n.exists(agentapi.StagedDir), false)
			})
		})
	}
}

func TestOnlyAnUpdatedAgentTakesOver(t *testing.T) {
	n := newFakeNode(t)
	n.write(nodespec.NodeBinary, "the image's")
	n.do(agentapi.StepTakeOver)
	expect(t, "the agent", n.text(nodespec.NodeBinary), "the image's")

	n.write(agentapi.UpdatedAgent, "")
	n.do(agentapi.StepTakeOver)
	target, _ := os.Readlink(n.path(nodespec.NodeBinary))
	expect(t, "the agent", target, agentapi.UpdatedAgent)
}
