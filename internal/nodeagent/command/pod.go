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

	"github.com/kluster-project/kluster/internal/nodeagent/podagent"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// runPod runs "kluster-node pod". It calls os.Exit instead of returning an error, because the
// provider interprets the command's output and exit status.
func runPod(ctx context.Context, _ *slog.Logger, args []string) error {
	os.Exit(podagent.Main(ctx, args))
	return nil
}

// runPull downloads the images requested as JSON on stdin, and pipes them to the command in args.
func runPull(ctx context.Context, _ *slog.Logger, args []string) error {
	if len(args) == 0 {
		return errors.New("usage: kluster-node pull COMMAND")
	}
	var pull imagestream.Pull
	if err := json.NewDecoder(os.Stdin).Decode(&pull); err != nil {
		return fmt.Errorf("reading the list of images to pull: %w", err)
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
		err = nil // the command stopped reading; its exit status shows whether it failed
	}
	return errors.Join(err, stream.Close(), cmd.Wait())
}
