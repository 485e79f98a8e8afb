// Package agentclient sends requests to the agent in a running node.
package agentclient

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"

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

// updateDir holds kluster's agent in a node whose image has another version. The node's services keep
// running the image's agent.
const updateDir = "/var/lib/kubelet/kluster/agent-" + agentapi.Version

// Command is the command line that answers a request.
var Command = []string{
	"env", "PATH=" + updateDir + ":/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
	"kluster-node", "call", agentapi.Version,
}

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

// TakeOver makes a node from an earlier release use kluster's agent for everything, also when it boots.
func TakeOver(ctx context.Context, n cluster.Node) error {
	if err := Do(ctx, n); err != nil {
		return err
	}
	const script = `[ ! -x "$1" ] || { ln -sfn "$1" "$2.new" && mv -T "$2.new" "$2"; }`
	cmd := provider.Command{Args: []string{path.Join(updateDir, "kluster-node"), nodespec.NodeBinary}}
	return n.Script(ctx, script, cmd)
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
	if reply.Error != "" {
		return reply, fmt.Errorf("%s: %w", n.Name, cluster.ErrorOf(reply.Error))
	}
	return reply, nil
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
	staged := nodespec.File{Path: path.Join(updateDir, rand.Text()), Mode: 0o755, Data: binary}
	if err := n.PutFiles(ctx, staged); err != nil {
		return err
	}
	return n.Run(ctx, "mv", staged.Path, path.Join(updateDir, "kluster-node"))
}
