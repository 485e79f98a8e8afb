package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/provider"
)

// RunScript runs a script of bash in a machine, with cmd.Args as its arguments. An error has what the
// script said, and not its text.
func (m *Manager) RunScript(ctx context.Context, id, script string, cmd provider.Command) error {
	cmd.Args, cmd.Env = append([]string{"bash", "-c", `eval "$SCRIPT"`, "kluster"}, cmd.Args...), append(cmd.Env, "SCRIPT="+script)
	err := m.Provider.Exec(ctx, id, cmd)
	failed, ok := errors.AsType[*provider.ExecError](err)
	if !ok {
		return err
	}
	said := cmp.Or(strings.TrimSpace(failed.Output), fmt.Sprintf("exit code %d", failed.Code))
	if noSpace.MatchString(said) {
		return UnfitError(provider.ErrNoSpace, "kluster prune and kluster snapshot delete make room")
	}
	return errors.New(said)
}

// noSpace is what programs say of a full disk; the second are tar's words.
var noSpace = regexp.MustCompile(`(?i)no space left on device|wrote only \d+ of`)
