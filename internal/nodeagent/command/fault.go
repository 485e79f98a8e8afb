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

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
	"github.com/kluster-project/kluster/internal/nodeagent/inject"
)

var errFaultUsage = errors.New("usage: kluster-node fault check | start | undo ID | work ID | list | addresses")

// mostOfOrder limits the size of a faultspec.Order, in bytes. Real ones are far smaller.
const mostOfOrder = 1 << 20

// faultActs are the fault subcommands. check and start read a faultspec.Order from stdin.
var faultActs = map[string]func(ctx context.Context, m *inject.Machine, id string) error{
	"check": ordered((*inject.Machine).Check),
	"start": ordered((*inject.Machine).Start),
	"undo":  func(ctx context.Context, m *inject.Machine, id string) error { return m.Undo(ctx, id) },
	"work":  func(ctx context.Context, m *inject.Machine, id string) error { return m.Work(ctx, id) },
	"list": func(_ context.Context, m *inject.Machine, _ string) error {
		all, err := m.List()
		if err != nil {
			return err
		}
		return json.NewEncoder(os.Stdout).Encode(all)
	},
	// Prints the addresses at which other machines reach this node.
	"addresses": func(context.Context, *inject.Machine, string) error {
		all, err := hostnet.Addresses()
		if err != nil {
			return err
		}
		local := func(a netip.Addr) bool { return !a.IsGlobalUnicast() }
		return json.NewEncoder(os.Stdout).Encode(slices.DeleteFunc(all, local))
	},
}

// ordered wraps act in a subcommand that reads its faultspec.Order from stdin.
func ordered(act func(*inject.Machine, context.Context, faultspec.Order) error) func(context.Context, *inject.Machine, string) error {
	return func(ctx context.Context, m *inject.Machine, _ string) error {
		o, err := readOrder(os.Stdin)
		if err != nil {
			return err
		}
		return act(m, ctx, o)
	}
}

// faultTakesID lists the subcommands that take a fault ID.
var faultTakesID = map[string]bool{"undo": true, "work": true}

func runFault(ctx context.Context, log *slog.Logger, args []string) error {
	if len(args) == 0 || faultActs[args[0]] == nil {
		return errFaultUsage
	}
	id := ""
	if faultTakesID[args[0]] {
		if len(args) != 2 {
			return errFaultUsage
		}
		id = args[1]
	}
	m := &inject.Machine{
		Self: nodespec.NodeBinary, Output: boot.Linux{}.Output, Log: log,
		Kill:  func(pid int) error { return unix.Kill(pid, unix.SIGKILL) },
		Ready: func() { notifyReady(ctx, log) },
	}
	return faultActs[args[0]](ctx, m, id)
}

func readOrder(r io.Reader) (o faultspec.Order, err error) {
	text, err := io.ReadAll(io.LimitReader(r, mostOfOrder))
	if err == nil {
		err = json.Unmarshal(text, &o)
	}
	if err != nil {
		return o, fmt.Errorf("reading the fault request: %w", err)
	}
	return o, nil
}
