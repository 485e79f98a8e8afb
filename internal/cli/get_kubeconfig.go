package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/lifecycle/certs"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
)

const getKubeconfigLong = `Print a cluster's admin kubeconfig. It grants full access, so keep it safe.

With --internal, the kubeconfig uses the server address for containers on the cluster's network.

With --user, it authenticates as that user and the groups in --group, and has only the permissions
that RBAC grants them. Its certificate is signed by the cluster and cannot be revoked before it
expires. The private key is generated locally and is stored only in the output.

--out writes a file that only you can read. If the file is a kubeconfig with other entries, the new
entries are merged into it. To add the cluster to your own kubeconfig, use
"kluster export kubeconfig".`

const getKubeconfigExample = `  # Save the admin kubeconfig to a file
  kluster get kubeconfig --out admin.conf

  # Create a kubeconfig for the user "dev" that expires in 8 hours
  kluster get kubeconfig --user dev --group readers --expires 8h --out dev.conf`

type kubeconfigOptions struct {
	user   certs.UserOptions
	out    command.OutFile
	output command.Choice
}

func newGetKubeconfigCmd(a *app) *cobra.Command {
	opts := &kubeconfigOptions{}
	cmd := &cobra.Command{
		Use:     "kubeconfig",
		Short:   "Print a cluster's kubeconfig",
		Long:    getKubeconfigLong,
		Example: getKubeconfigExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, flag := range []string{"group", "expires"} {
				if cmd.Flags().Changed(flag) && !cmd.Flags().Changed("user") {
					return command.UsageError(cmd, "--%s requires --user", flag)
				}
			}
			return runGetKubeconfig(cmd.Context(), a, opts, cmd.Flags().Changed("user"))
		},
	}
	a.AddClusterArg(cmd, &opts.user.Cluster)
	f := cmd.Flags()
	f.BoolVar(&opts.user.Internal, "internal", false, "use the server address on the cluster's network")
	f.StringVar(&opts.user.User, "user", "", "authenticate as user `NAME` instead of admin")
	f.StringSliceVar(&opts.user.Groups, "group", nil, "add the user to `GROUP` (repeatable)")
	f.DurationVar(&opts.user.Expires, "expires", 24*time.Hour, "lifetime of the user's certificate")
	f.StringVar(&opts.out.Path, "out", "", "write or merge to `FILE` instead of printing")
	command.AddForce(cmd, &opts.out.Force, "the --out file")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format; name prints the context", command.FormatYAML, command.FormatJSON, command.FormatName)
	return cmd
}

func runGetKubeconfig(ctx context.Context, a *app, opts *kubeconfigOptions, asUser bool) error {
	if err := opts.checkOut(); err != nil {
		return err
	}
	env, err := a.Existing(ctx, &opts.user.Cluster)
	if err != nil {
		return err
	}
	var conf []byte
	if asUser {
		conf, err = certs.UserKubeconfig(ctx, env, opts.user)
	} else {
		conf, err = cluster.Kubeconfig(ctx, env, opts.user.Cluster, opts.user.Internal)
	}
	if err != nil {
		return err
	}
	var text bytes.Buffer
	if err := printKubeconfig(&text, opts.output.Value, conf); err != nil {
		return err
	}
	if opts.out.Path == "" {
		_, err = text.WriteTo(a.Streams.Out)
		return err
	}
	if entry, err := kubeconfig.Parse(conf); err == nil && !opts.out.Force && kubeconfig.HasOthers(opts.out.Path, entry.Name) {
		return mergeKubeconfig(ctx, a, opts.out.Path, conf)
	}
	return kubeconfig.Save(opts.out.Path, text.Bytes())
}

func (o *kubeconfigOptions) checkOut() error {
	if o.output.Value == command.FormatName {
		return o.out.Check("a context name", isContextName)
	}
	return o.out.Check("a kubeconfig", func(f *os.File) bool { return kubeconfig.Is(f.Name()) })
}

var contextName = regexp.MustCompile(`^\S*(kluster|kind)-\S+\n$`)

func isContextName(f *os.File) bool { return contextName.MatchReader(bufio.NewReader(f)) }

// mergeKubeconfig merges conf into the kubeconfig file at path. It prints a notice even with
// --quiet, because the file holds other credentials and the user may be about to share it.
func mergeKubeconfig(ctx context.Context, a *app, path string, conf []byte) error {
	warning, err := kubeconfig.Merge(ctx, path, conf)
	if warning != "" {
		fmt.Fprintln(a.Streams.Err, "warning:", warning)
	}
	if err == nil {
		fmt.Fprintf(a.Streams.Err, "merged into %s, which still contains other credentials; use --force to replace the file\n", path)
	}
	return err
}

func printKubeconfig(w io.Writer, format string, conf []byte) error {
	switch format {
	case command.FormatJSON:
		compact, err := yaml.YAMLToJSON(conf)
		if err != nil {
			return fmt.Errorf("converting the kubeconfig to JSON: %w", err)
		}
		return command.PrintJSON(w, json.RawMessage(compact))
	case command.FormatName:
		entry, err := kubeconfig.Parse(conf)
		if err == nil {
			_, err = fmt.Fprintln(w, entry.Name)
		}
		return err
	default:
		_, err := w.Write(conf)
		return err
	}
}
