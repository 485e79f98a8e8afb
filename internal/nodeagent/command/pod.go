package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"syscall"

	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodeagent/podagent"
)

// runPod ends the process itself: its messages and exit codes are for the provider.
func runPod(ctx context.Context, _ *slog.Logger, args []string) error {
	os.Exit(podagent.Main(ctx, args))
	return nil
}

// runPull reads an imageload.Pull, and feeds a command with the images.
func runPull(ctx context.Context, _ *slog.Logger, args []string) error {
	if len(args) == 0 {
		return errors.New("usage: kluster-node pull COMMAND")
	}
	var pull imageload.Pull
	if err := json.NewDecoder(os.Stdin).Decode(&pull); err != nil {
		return fmt.Errorf("reading what to pull: %w", err)
	}
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	stream, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	if err = pull.Write(ctx, http.DefaultClient, stream); errors.Is(err, syscall.EPIPE) {
		err = nil // the command has had enough, and says whether that is bad
	}
	return errors.Join(err, stream.Close(), cmd.Wait())
}
