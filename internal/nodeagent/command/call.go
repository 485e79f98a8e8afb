package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"syscall"

	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/nodeagent/requests"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

var errOtherVersion = errors.New("this agent answers only requests of version " + agentapi.Version)

// runCall answers one request. A failed step is part of the reply, and does not fail the command.
func runCall(ctx context.Context, _ *slog.Logger, args []string) error {
	node, err := openNode(args)
	if err != nil {
		return err
	}

	var request agentapi.Request
	if err := json.NewDecoder(os.Stdin).Decode(&request); err != nil {
		return fmt.Errorf("reading the request: %w", err)
	}
	return json.NewEncoder(os.Stdout).Encode(node.Handle(ctx, request))
}

func runSession(ctx context.Context, _ *slog.Logger, args []string) error {
	node, err := openNode(args)
	if err != nil {
		return err
	}

	// The rollback must outlive kluster's connection. Child processes would inherit ignored signals.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGPIPE)
	return node.Serve(ctx, os.Stdin, os.Stdout)
}

func openNode(args []string) (*requests.Node, error) {
	if !slices.Equal(args, []string{agentapi.Version}) {
		return nil, errOtherVersion
	}
	conf, err := boot.ReadNode("")
	if err != nil {
		return nil, err
	}
	return requests.New(conf)
}
