// Package agentclient sends requests to the agent in a running node.
package agentclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// searchPath prefers kluster's agent in a node whose image has another version.
var searchPath = "PATH=" + path.Dir(agentapi.UpdatedAgent) + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Command is the command line that answers a request, and SessionCommand the one that answers several.
var (
	Command        = []string{"env", searchPath, "kluster-node", "call", agentapi.Version}
	SessionCommand = []string{"env", searchPath, "kluster-node", "session", agentapi.Version}
)

// Call sends a request. If the node is from another release, it first gives it a matching agent.
func Call(ctx context.Context, n cluster.Node, request ...agentapi.Step) (agentapi.Reply, error) {
	reply, err := send(ctx, n, request)
	if !IsOutdated(err) {
		return reply, err
	}
	step := n.Env.Reporter.Step("Updating the agent of "+n.Name, 0)
	err = install(ctx, n, step)
	step.End(err)
	if err != nil {
		return reply, fmt.Errorf("updating the agent of %s: %w", n.Name, err)
	}
	return send(ctx, n, request)
}

// Try is like Call, but fails for a node from another release, because a matching agent may need compiling.
func Try(ctx context.Context, n cluster.Node, request ...agentapi.Step) (agentapi.Reply, error) {
	return send(ctx, n, request)
}

// IsOutdated reports whether Try has failed because the node is from another release.
func IsOutdated(err error) bool {
	failed, ok := errors.AsType[*provider.ExecError](err)
	return ok && failed.Code == agentapi.ExitUnsupported
}

// Do is like Call, for a request that has no result.
func Do(ctx context.Context, n cluster.Node, request ...agentapi.Step) error {
	_, err := Call(ctx, n, request...)
	return err
}

// restartTimeout is longer than the agent's own limits.
const restartTimeout = 2 * time.Minute

// Restart restarts daemons. Only the update of an agent can be canceled, because a killed restart would leave
// the kubelet suspended.
func Restart(ctx context.Context, n cluster.Node, restart agentapi.Restart) error {
	if err := Do(ctx, n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), restartTimeout)
	defer cancel()
	return Do(ctx, n, agentapi.StepRestart.With(restart))
}

// testPodTimeout limits the start of a test pod in a swap or an upgrade.
const testPodTimeout = time.Minute

// TryPod returns why a node cannot start a test pod, or "" if it can.
func TryPod(ctx context.Context, n cluster.Node, pod agentapi.TryPod) (problem string, err error) {
	pod.Timeout = cmp.Or(pod.Timeout, testPodTimeout)
	reply, err := Call(ctx, n, agentapi.StepTryPod.With(pod))
	return reply.Health.Problem, err
}

// VerifyPod is like TryPod, but returns the problem as an error.
func VerifyPod(ctx context.Context, n cluster.Node, pod agentapi.TryPod) error {
	problem, err := TryPod(ctx, n, pod)
	if problem != "" {
		return errors.New(problem)
	}
	return err
}

// Etcd sends a request to etcd from a control plane node.
func Etcd(ctx context.Context, n cluster.Node, request agentapi.Etcd) (agentapi.EtcdReply, error) {
	reply, err := Call(ctx, n, agentapi.StepEtcd.With(request))
	return reply.Etcd, err
}

func send(ctx context.Context, n cluster.Node, request agentapi.Request) (agentapi.Reply, error) {
	var out bytes.Buffer
	var reply agentapi.Reply
	cmd := provider.Command{Args: Command, Stdin: bytes.NewReader(encode.JSON(request)), Stdout: &out}
	if err := n.Exec(ctx, cmd); err != nil {
		return reply, wait.CauseOr(ctx, err)
	}
	if err := json.Unmarshal(out.Bytes(), &reply); err != nil {
		return reply, fmt.Errorf("%s: reading the agent's reply: %w", n.Name, err)
	}
	return reply, errorOf(n, reply)
}

func errorOf(n cluster.Node, reply agentapi.Reply) error {
	if reply.Error == "" {
		return nil
	}
	return fmt.Errorf("%s: %w", n.Name, cluster.ErrorOf(reply.Error))
}

func install(ctx context.Context, n cluster.Node, step status.Step) error {
	release, err := cache.UseCache(ctx, n.Env.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	opts, err := nodeimages.BuildOptions(ctx, n.Env, step)
	if err != nil {
		return err
	}
	built, err := build.CompileOwn(ctx, []string{nodeimage.NodeLayer}, opts)
	if err != nil {
		return err
	}
	binary, err := os.ReadFile(built[nodeimage.NodeLayer])
	if err != nil {
		return err
	}
	// The rename keeps a concurrent or later call from running a partial copy.
	staged := nodespec.File{Path: agentapi.UpdatedAgent + "." + rand.Text(), Mode: 0o755, Data: binary}
	if err := n.PutFiles(ctx, staged); err != nil {
		return err
	}
	return n.Run(ctx, "mv", staged.Path, agentapi.UpdatedAgent)
}
