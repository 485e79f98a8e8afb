package command

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

const passphraseVariable = "KLUSTER_PASSPHRASE"

// From holds the flags that select a snapshot.
type From struct{ Ref, Identity string }

// AddFrom adds --from and --identity.
func (a *App) AddFrom(cmd *cobra.Command, from *From) {
	cmd.Flags().StringVar(&from.Ref, "from", "", "restore from `SNAPSHOT`: a name, file or REGISTRY/REPOSITORY:TAG")
	from.AddIdentity(cmd)
	Complete(cmd, "from", a.Complete.SnapshotsOrFiles)
}

// Check returns a usage error if --from is set to "". It also rejects --identity and the other
// given flags when --from is missing.
func (f *From) Check(cmd *cobra.Command, others ...string) error {
	for _, name := range append(others, "identity", "from") {
		if f.Ref == "" && cmd.Flags().Changed(name) {
			return UsageError(cmd, "--%s requires a snapshot: use --from SNAPSHOT", name)
		}
	}
	return nil
}

// AddIdentity adds --identity.
func (f *From) AddIdentity(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Identity, "identity", "", "age identity `FILE` to decrypt the snapshot")
}

// AddEncrypt adds the --encrypt flag. Use App.Recipients to parse its values.
func AddEncrypt(cmd *cobra.Command, words *[]string) {
	cmd.Flags().StringArrayVar(words, "encrypt", nil,
		"encrypt the snapshot file with an age public `KEY` (repeatable), or \"passphrase\" to use $"+passphraseVariable+" or a prompt")
}

// Recipients parses the values of --encrypt, and prompts for a passphrase if one is needed.
func (a *App) Recipients(ctx context.Context, words []string) ([]snapshotfmt.Recipient, error) {
	return snapshotfmt.Keys{Passphrase: func() (string, error) {
		first, err := a.passphrase(ctx, "passphrase: ")
		if err != nil {
			return "", err
		}
		second, err := a.passphrase(ctx, "confirm passphrase: ")
		if err != nil {
			return "", err
		}
		if second != first {
			return "", BadInput("passphrases do not match")
		}
		return first, nil
	}}.Recipients(words)
}

// passphrase returns $KLUSTER_PASSPHRASE if it is set, and otherwise prompts for a passphrase.
// Without a terminal it returns "".
func (a *App) passphrase(ctx context.Context, prompt string) (string, error) {
	phrase, set := a.Deps.LookupEnv(passphraseVariable)
	if set || a.Terminal() == nil {
		return phrase, nil
	}
	// In raw mode, Ctrl-C arrives as EOF, so it cannot kill kluster while echo is turned off.
	fd := int(a.Terminal().Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	phrase, err = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{a.Streams.In, a.Streams.Err}, "").ReadPassword(prompt)
	if errors.Is(err, io.EOF) {
		err = failure.With(failure.ErrInterrupted, failure.Exit(failure.CodeInterrupted))
	}
	return phrase, errors.Join(err, term.Restore(fd, before), context.Cause(ctx))
}

// OpenSnapshot opens the snapshot named by --from, or returns nil if that flag is not set. The
// caller must close the snapshot.
func (a *App) OpenSnapshot(ctx context.Context, from From) (*snapshotfmt.Snapshot, error) {
	if from.Ref == "" {
		return nil, nil
	}
	env, err := a.Env(ctx)
	if err != nil {
		return nil, err
	}
	return snapshot.Open(ctx, env, from.Ref, snapshotfmt.Keys{
		Identity: from.Identity, Passphrase: func() (string, error) { return a.passphrase(ctx, "passphrase for "+from.Ref+": ") },
	})
}

// ConfigFrom is like LoadConfig, but uses the snapshot's configuration if no file is given. The
// snapshot may be nil.
func (a *App) ConfigFrom(s *snapshotfmt.Snapshot, flags clusterconfig.Flags, file string) (*clusterconfig.Cluster, error) {
	if s == nil {
		return a.LoadConfig(flags, file)
	}
	flags.KubernetesVersion = cmp.Or(flags.KubernetesVersion, s.Content.Kubernetes)
	if file != "" {
		return a.LoadConfig(flags, file)
	}
	options, err := a.Deps.Config()
	if err != nil {
		return nil, err
	}
	cfg, err := s.Setup.Config.Resolve(flags, options)
	if err != nil {
		return nil, failure.With(err, failure.Hint("use --config FILE to replace the snapshot's configuration"))
	}
	a.printNotes(cfg)
	return cfg, nil
}
