package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// SetUmask starts a script that creates files in a machine. A command inherits the umask of the
// engine's containerd, which is 0 if Docker 29 starts it, as in Docker-in-Docker.
const SetUmask = "umask 022; "

// Exec runs a command in a machine, with the command's streams and environment.
func (n Node) Exec(ctx context.Context, cmd provider.Command) error {
	return n.Env.Provider.Exec(ctx, n.ID, cmd)
}

// Run runs a command in a machine.
func (n Node) Run(ctx context.Context, args ...string) error {
	return n.Exec(ctx, provider.Command{Args: args})
}

// Output runs a command in a machine and returns its stdout, even if the command fails.
func (n Node) Output(ctx context.Context, args ...string) (string, error) {
	var out strings.Builder
	err := n.Exec(ctx, provider.Command{Args: args, Stdout: &out})
	return out.String(), err
}

// Environment returns the variables with which commands run in a machine.
func (n Node) Environment(ctx context.Context) (map[string]string, error) {
	out, err := n.Output(ctx, "env", "--null")
	if err != nil {
		return nil, err
	}

	env := map[string]string{}
	for pair := range strings.SplitSeq(out, "\x00") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			env[name] = value
		}
	}
	return env, nil
}

// Script runs a bash script in a machine, with cmd.Args as its arguments. If the script fails,
// the error contains the script's output but not the script itself.
func (n Node) Script(ctx context.Context, script string, cmd provider.Command) error {
	cmd.Args, cmd.Env = append([]string{"bash", "-c", SetUmask + `eval "$SCRIPT"`, "kluster"}, cmd.Args...), append(cmd.Env, "SCRIPT="+script)
	err := n.Exec(ctx, cmd)
	failed, ok := errors.AsType[*provider.ExecError](err)
	if !ok {
		return err
	}
	return ErrorOf(cmp.Or(strings.TrimSpace(failed.Output), fmt.Sprintf("exit status %d", failed.Code)))
}

// ErrorOf turns a node's error message into an error, and recognizes a full disk.
func ErrorOf(output string) error {
	if noSpace.MatchString(output) {
		return failure.With(provider.ErrNoSpace, failure.Exit(failure.CodeHost),
			failure.Hint("free up disk space with kluster prune or kluster snapshot delete"))
	}
	return errors.New(output)
}

// noSpace matches error messages about a full disk. tar reports a full disk as "wrote only N of".
var noSpace = regexp.MustCompile(`(?i)no space left on device|wrote only \d+ of`)
