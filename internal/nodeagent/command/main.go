// Package command implements kluster-node, the binary that runs inside a node. As the container's
// init process, the binary prepares the node for systemd. It also provides the small services and
// plugins that kluster adds to a Kubernetes node. The binary's name (argv[0]) or its first argument
// selects the subcommand.
package command

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/inject"
	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

type command struct {
	name, help string
	run        func(ctx context.Context, log *slog.Logger, args []string) error
}

func commands() []command {
	return []command{
		{"init", "prepare the node, then exec systemd (or run the load balancer)", runInit},
		{"cgroups", "create the kubelet's cgroups; run before the runtime and the kubelet start", noArgs(runCgroups)},
		{"store", "link the preloaded container images; run before the runtime starts: [RUNTIME]", runStore},
		{"containerd-config", "add kluster's settings to the user's; run before containerd starts", noArgs(runContainerdConfig)},
		{"docker-config", "add kluster's settings to the user's; run before Docker Engine starts", noArgs(runDockerConfig)},
		{"cri-dockerd-config", "pin the preloaded images; run before cri-dockerd starts", noArgs(runCRIDockerdConfig)},
		{"call", "answer a request from kluster on stdin, such as a step of a reset: VERSION", runCall},
		{"session", "answer requests until stdin ends, then roll back an uncommitted local build: VERSION", runSession},
		{"fault", "inject and undo faults: check | start (request on stdin) | undo ID | work ID | list | tags | addresses", runFault},
		{"daemon", "run the node-local API server proxy and the background jobs", onNode(runDaemon)},
		{"api-proxy", "the name of daemon in the units of existing nodes", onNode(runDaemon)},
		{"api-servers", "update the node's API server addresses: ADDRESS...", runAPIServers},
		{"balancer", "apply the load balancer's config file: [cut] (also close connections to removed backends)", runBalancer},
		{"bootstrap", "bootstrap the control plane on the node's first boot", noArgs(runBootstrap)},
		{"await", "wait for: file PATTERN | tls ADDRESS | bootstrap", runAwait},
		{"network", "run the default pod network and serve LoadBalancer Services", onNode(runNetwork)},
		{"devices", "offer the node's host devices to pods", noArgs(runDevices)},
		{"registry", "serve container images from an OCI layout: DIR ADDRESS", runRegistry},
		{"hide-product", "OCI hook: hide the host's DMI product files in a container", noArgs(runHideProduct)},
		{ipam.Name, "CNI IPAM plugin for the default pod network", runIPAM},
		{"mirrors", "configure the runtime's registry mirrors: [serve] (run a proxy for runtimes without mirror support)", runMirrors},
		{"docker-load", "stream images from stdin into Docker Engine, layer by layer", noArgs(runDockerLoad)},
		{"pull", "pull the images listed on stdin and pipe them to a command: COMMAND", runPull},
		{"pod", "act as the container engine for a node that runs as a pod", runPod},
		{"version", "print the protocol version", noArgs(runVersion)},
	}
}

// Main runs the subcommand selected by the binary's name or its first argument.
func Main() {
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{ReplaceAttr: dropTime}))
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	name, args := filepath.Base(os.Args[0]), os.Args[1:]
	all := commands()
	find := func(name string) int {
		return slices.IndexFunc(all, func(c command) bool { return c.name == name })
	}
	i := find(name)
	if i < 0 && len(args) > 0 {
		i, args = find(args[0]), args[1:]
	}
	if i < 0 {
		usage(all)
		os.Exit(2)
	}
	if err := all[i].run(ctx, log, args); err != nil {
		report(log, err)
		os.Exit(codeOf(err))
	}
}

// codeOf returns the exit status for err. The status is 1, unless the node rejected a request.
func codeOf(err error) int {
	if refused, ok := errors.AsType[*inject.RefusedError](err); ok {
		return refused.ExitCode()
	}
	if errors.Is(err, errOtherVersion) {
		return agentapi.ExitUnsupported
	}
	return 1
}

// report logs err. Multi-line errors contain command output, so they are printed unescaped.
func report(log *slog.Logger, err error) {
	if text := err.Error(); strings.Contains(text, "\n") {
		fmt.Fprintln(os.Stderr, text)
		return
	}
	log.Error(err.Error())
}

func usage(all []command) {
	fmt.Fprintln(os.Stderr, "usage: kluster-node COMMAND")
	for _, c := range all {
		fmt.Fprintf(os.Stderr, "  %-14s%s\n", c.name, c.help)
	}
}

// dropTime omits timestamps, which the journal and the container engine's log already add.
func dropTime(groups []string, a slog.Attr) slog.Attr {
	if a.Key == slog.TimeKey && len(groups) == 0 {
		return slog.Attr{}
	}
	return a
}

// noArgs adapts a subcommand that takes no arguments.
func noArgs(run func(context.Context, *slog.Logger) error) func(context.Context, *slog.Logger, []string) error {
	return func(ctx context.Context, log *slog.Logger, args []string) error {
		if len(args) > 0 {
			return fmt.Errorf("unexpected arguments: %s", strings.Join(args, " "))
		}
		return run(ctx, log)
	}
}

// onNode adapts a subcommand that takes no arguments and needs the node's config.
func onNode(run func(context.Context, *slog.Logger, nodespec.Node) error) func(context.Context, *slog.Logger, []string) error {
	return noArgs(func(ctx context.Context, log *slog.Logger) error {
		node, err := boot.ReadNode("")
		if err != nil {
			return err
		}
		return run(ctx, log, node)
	})
}
