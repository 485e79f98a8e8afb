package clustertest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AnswerQuery answers a command that only reads a node, as a node without loaded images or checkpoints
// would. It reports whether cmd is such a command.
func AnswerQuery(n provider.Node, cmd provider.Command) bool {
	line := strings.Join(slices.Concat(cmd.Args, cmd.Env), " ")
	switch {
	case slices.ContainsFunc(cri.All(), func(r cri.Runtime) bool { return slices.Equal(cmd.Args, r.InventoryCommand) }):
		fmt.Fprint(cmd.Stdout, "images\n{}")
	case strings.HasSuffix(line, " ps --output json"):
		fmt.Fprintf(cmd.Stdout, `{"containers": [{"id": "abc", "labels": {
			"io.kubernetes.pod.namespace": "kube-system", "io.kubernetes.pod.name": "kube-apiserver-%s"}}]}`, n.Name)
	case strings.HasSuffix(line, "|| preloaded"), strings.HasSuffix(line, " -maxdepth 0 -empty"), line == "systemctl is-system-running":
	case strings.HasPrefix(line, "ctr deprecations list"), strings.Contains(line, "/proxy/metrics/"):
	case cmd.Args[0] == "find" && cmd.Args[1] == nodespec.ManifestsDir:
	case AnswerAgent(cmd, func(agentapi.Request) agentapi.Reply { return agentapi.Reply{} }):
	case strings.Contains(line, nodespec.CheckpointDir+" list "):
	default:
		return false
	}
	return true
}

// AnswerAgent answers the requests of a call to a node's agent, or of a session. It reports whether cmd is either.
func AnswerAgent(cmd provider.Command, answer func(agentapi.Request) agentapi.Reply) bool {
	if !slices.Equal(cmd.Args, agentclient.Command) && !slices.Equal(cmd.Args, agentclient.SessionCommand) {
		return false
	}
	for decoder := json.NewDecoder(cmd.Stdin); ; {
		var request agentapi.Request
		if decoder.Decode(&request) != nil {
			return true
		}
		_ = json.NewEncoder(cmd.Stdout).Encode(answer(request))
	}
}

// ChangeOf describes a step that changes a node's software, as in "UseRuntime cri-o crun chosen". It returns ""
// for any other step.
func ChangeOf(step agentapi.Step) string {
	var choice agentapi.Choice
	switch step.Kind {
	case string(agentapi.StepStopRuntime), string(agentapi.StepUseRuntime), string(agentapi.StepStartRuntime), string(agentapi.StepRecordRuntime):
		_ = json.Unmarshal(step.Args, &choice)
		words := []string{step.Kind, choice.Runtime, choice.OCIRuntime}
		if choice.IsOCIChosen {
			words = append(words, "chosen")
		}
		return strings.Join(words, " ")
	case string(agentapi.StepInstall), string(agentapi.StepCommit), string(agentapi.StepRollBack), string(agentapi.StepRestart), agentapi.StepRestoreRuntime.Kind:
		return step.Kind
	}
	return ""
}

// ArgsOf returns the arguments of a request's step, or nil if it has no step of that kind.
func ArgsOf[Args any](request agentapi.Request, kind agentapi.Kind[Args]) *Args {
	var args Args
	for _, step := range request {
		if step.Kind == string(kind) && json.Unmarshal(step.Args, &args) == nil {
			return &args
		}
	}
	return nil
}

// HasStep reports whether a request has a step that takes no arguments.
func HasStep(request agentapi.Request, step agentapi.Step) bool {
	return slices.ContainsFunc(request, func(s agentapi.Step) bool { return s.Kind == step.Kind })
}
