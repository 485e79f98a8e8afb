package runtimeswap

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// act runs a phase of the swap in the node.
func (s *swap) act(ctx context.Context, phase agentapi.Kind[agentapi.Choice], c cri.Choice) error {
	return agentclient.Do(ctx, s.node, phase.With(agentapi.Choice{Runtime: c.Name, OCIRuntime: c.OCI.Name, IsOCIChosen: c.IsOCIChosen}))
}

func (s *swap) stopKubelet(ctx context.Context) error {
	return s.node.Run(ctx, "systemctl", "stop", "kubelet")
}

func (s *swap) stopRuntime(ctx context.Context) error {
	if err := s.drain.StopContainers(ctx, s.from.Runtime); err != nil {
		return err
	}
	if err := s.act(ctx, agentapi.StepStopRuntime, s.from); err != nil {
		return err
	}
	s.cluster.Workloads.RestartedAt(s.node.Name, time.Now())
	return nil
}

func (s *swap) configure(ctx context.Context) error {
	if err := s.act(ctx, agentapi.StepUseRuntime, s.to); err != nil {
		return err
	}
	if s.to.StateDirConfig == nil {
		return nil
	}

	out, err := s.node.Output(ctx, "readlink", "-f", s.to.StateDir)
	if err != nil {
		return err
	}
	return s.node.PutFiles(ctx, s.to.StateDirConfig(strings.TrimSpace(out)))
}

func (s *swap) startRuntime(ctx context.Context) error {
	change.FreeSockets(ctx, s.node)
	return s.act(ctx, agentapi.StepStartRuntime, s.to)
}

func (s *swap) startedPodBefore() bool { return s.startsPods }

func (s *swap) verify(ctx context.Context) error {
	return agentclient.VerifyPod(ctx, s.node, agentapi.TryPod{Runtime: s.to.Name})
}

// readOCI asks the new runtime for its default OCI runtime, which must be the chosen one.
func (s *swap) readOCI(ctx context.Context) error {
	reply, err := agentclient.Call(ctx, s.node, agentapi.StepDefaultOCI.With(s.to.Name))
	if err != nil {
		return err
	}
	s.to.ReportedOCI = reply.DefaultOCI
	if actual := s.to.ActualOCI(); s.target.IsOCIChosen && actual != s.to.OCI.Name {
		err := fmt.Errorf("%s runs containers with %s instead of %s", s.to.Name, actual, s.to.OCI.Name)
		return failure.With(err, failure.Hint("check the handler %q in %s", s.to.OCI.Name, s.to.Patchable.File))
	}
	return nil
}

// noteNode records the images and the configuration files that the node has with its old runtime.
func (s *swap) noteNode(ctx context.Context) error {
	reply, err := agentclient.Call(ctx, s.node, agentapi.StepGenerated, agentapi.StepConfig, agentapi.StepImages)
	s.before = change.SwapDetails{
		Config: reply.Config.Current, Generated: reply.Generated, Images: reply.Images,
		Followed: change.CountFollowed(reply.Config),
	}
	if err != nil || !s.changesRuntime() {
		return err
	}
	return s.images.Keep(ctx, s.node, s.from.Runtime, s.to.Runtime)
}

// changesRuntime is false if only versions or the OCI runtime change. The images then stay where they are.
func (s *swap) changesRuntime() bool { return s.from.Name != s.to.Name }

func (s *swap) copyImages(ctx context.Context, step status.Step) (err error) {
	s.lostImages, err = s.images.Supply(ctx, s.node, s.to.Runtime, step)
	return err
}

func (s *swap) updateCheckpoints(ctx context.Context) error {
	s.cluster.FollowSwap(ctx, s.node, s.entry)
	return nil
}

func (s *swap) startKubelet(ctx context.Context) error {
	s.started = time.Now()
	return s.node.Run(ctx, "systemctl", "start", "kubelet")
}

// restore rolls back all changes inside the node.
func (s *swap) restore(ctx context.Context) error {
	if !s.started.IsZero() && s.node.Run(ctx, "systemctl", "stop", "kubelet") == nil {
		_ = s.drain.StopContainers(ctx, s.to.Runtime) // the next command kills what is left
	}
	return s.cluster.RestoreRuntime(ctx, s.drain, status.Discard)
}

func (s *swap) waitNew(ctx context.Context, step status.Step) error {
	return change.AwaitRuntime(ctx, s.drain, s.to.Runtime, s.started, step)
}

func (s *swap) label(ctx context.Context) error {
	return s.cluster.LabelRuntime(ctx, s.node, s.to.Runtime)
}

// record first stores what another command needs to finish the swap.
func (s *swap) record(ctx context.Context) error {
	s.entry.Swap = &s.before
	if err := s.cluster.SaveRecord(ctx); err != nil {
		return err
	}
	s.recordLostPulls(ctx, s.expectedPulls()) // until they are tried, so that a repeated swap expects them
	return change.RecordRuntime(ctx, s.node, s.entry.To)
}

func (s *swap) undoRecord(ctx context.Context) error {
	return change.RecordRuntime(ctx, s.node, s.entry.From)
}
