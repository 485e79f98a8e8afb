package command

import (
	"cmp"
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/snapshot"
)

const passphraseVariable = "KLUSTER_PASSPHRASE"

// From are the flags that name a snapshot.
type From struct{ Ref, Identity string }

// AddFrom adds --from and --identity.
func (a *App) AddFrom(cmd *cobra.Command, from *From) {
	cmd.Flags().StringVar(&from.Ref, "from", "", "begin with this `SNAPSHOT`: a name, a file or REGISTRY/REPOSITORY:TAG")
	from.AddIdentity(cmd)
	Complete(cmd, "from", a.SnapshotsOrFiles)
}

// Check refuses an empty --from, and flags that mean nothing without it.
func (f *From) Check(cmd *cobra.Command, others ...string) error {
	for _, name := range append(others, "identity", "from") {
		if f.Ref == "" && cmd.Flags().Changed(name) {
			return UsageError(cmd, "--%s needs a snapshot: --from SNAPSHOT", name)
		}
	}
	return nil
}

// AddIdentity adds --identity.
func (f *From) AddIdentity(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.Identity, "identity", "", "`FILE` with the age key of an encrypted snapshot")
}

// AddEncrypt adds --encrypt; see Recipients.
func AddEncrypt(cmd *cobra.Command, words *[]string) {
	cmd.Flags().StringArrayVar(words, "encrypt", nil,
		"encrypt the snapshot's file for this public `KEY` of age (repeatable); the word passphrase takes $"+passphraseVariable+", or asks")
}

// Recipients are those that --encrypt names.
func (a *App) Recipients(ctx context.Context, words []string) ([]snapshot.Recipient, error) {
	return snapshot.Keys{Passphrase: func() (string, error) {
		first, err := a.passphrase(ctx, "passphrase: ")
		if err != nil {
			return "", err
		}
		if second, err := a.passphrase(ctx, "once more: "); second != first {
			return "", cmp.Or(err, BadInput("the passphrases differ"))
		}
		return first, nil
	}}.Recipients(words)
}

// passphrase is that of the environment, else what a person types, else "".
func (a *App) passphrase(ctx context.Context, prompt string) (string, error) {
	phrase, set := a.Deps.LookupEnv(passphraseVariable)
	if set || a.Terminal() == nil {
		return phrase, nil
	}
	// In raw mode Ctrl-C ends the read, and the terminal gets its echo back.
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

// OpenSnapshot opens the one that flags name, nil if they name none. The caller closes it.
func (a *App) OpenSnapshot(ctx context.Context, from From) (*snapshot.Snapshot, error) {
	if from.Ref == "" {
		return nil, nil
	}
	clusters, err := a.Manager(ctx)
	if err != nil {
		return nil, err
	}
	return clusters.OpenSnapshot(ctx, from.Ref, snapshot.Keys{
		Identity: from.Identity, Passphrase: func() (string, error) { return a.passphrase(ctx, "passphrase of "+from.Ref+": ") },
	})
}

// ConfigFrom is LoadConfig where a snapshot, unless nil, stands in for a missing file.
func (a *App) ConfigFrom(s *snapshot.Snapshot, flags config.Flags, file string) (*config.Cluster, error) {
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
	return cfg, failure.With(err, failure.Hint("--config FILE takes the place of the snapshot's configuration"))
}

// SnapshotNames completes those in the engine.
func (a *App) SnapshotNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.Ask(cmd, func(ctx context.Context, clusters Clusters) (names []string, err error) {
		all, err := clusters.Snapshots(ctx)
		for _, info := range all {
			names = append(names, info.Name)
		}
		return names, err
	})
}

// SnapshotsOrFiles completes files where no name fits.
func (a *App) SnapshotsOrFiles(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	names, _ := a.SnapshotNames(cmd, args, prefix)
	return names, cobra.ShellCompDirectiveDefault
}
