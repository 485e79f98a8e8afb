package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"os"
	"slices"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/inject"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

var errFaultUsage = errors.New("usage: kluster-node fault check | start | undo ID | work ID | list | tags | addresses")

// maxOrderSize limits the size of a fault request, in bytes. Real requests are far smaller.
const maxOrderSize = 1 << 20

// runFault runs a fault injection subcommand. "check" and "start" read the request from stdin.
func runFault(ctx context.Context, log *slog.Logger, args []string) error {
	m := &inject.Machine{
		Self: nodespec.NodeBinary, Output: boot.Linux{}.Output, Log: log,
		Kill:  func(pid int) error { return unix.Kill(pid, unix.SIGKILL) },
		Ready: func() { notifyReady(ctx, log) },
		Pods:  func(ctx context.Context) (cache.ListerWatcher, error) { return ownPods(ctx, log) },
	}
	switch {
	case len(args) == 0:
	case args[0] == "check":
		return withOrder(ctx, m.Check)
	case args[0] == "start":
		return withOrder(ctx, m.Start)
	case args[0] == "undo" && len(args) == 2:
		return m.Undo(ctx, args[1])
	case args[0] == "work" && len(args) == 2:
		return m.Work(ctx, args[1])
	case args[0] == "list":
		return printJSON(m.List())
	case args[0] == "tags":
		return printJSON(m.UsedTags())
	case args[0] == "addresses": // the addresses at which other nodes reach this one
		all, err := hostnet.Addresses()
		return printJSON(slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsGlobalUnicast() }), err)
	}
	return errFaultUsage
}

func ownPods(ctx context.Context, log *slog.Logger) (cache.ListerWatcher, error) {
	node, err := boot.ReadNode("")
	if err != nil {
		return nil, err
	}
	client, err := kube.Client(ctx, nodespec.KubeletConf, corev1.SchemeGroupVersion, log)
	if err != nil {
		return nil, err
	}
	return podsOf(client, node), nil
}

func printJSON(v any, err error) error {
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(v)
}

func withOrder(ctx context.Context, do func(context.Context, faultspec.Order) error) error {
	var o faultspec.Order
	text, err := io.ReadAll(io.LimitReader(os.Stdin, maxOrderSize))
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		return fmt.Errorf("reading the fault request: %w", err)
	}
	return do(ctx, o)
}
