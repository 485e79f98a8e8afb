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
	"github.com/kluster-project/kluster/internal/cluster/create"
	"github.com/kluster-project/kluster/internal/kubeconfig"
)

const getKubeconfigLong = `Prints a kubeconfig that gives full power over the cluster: keep it safe.
With --internal its server is the one that containers on the cluster's own
network reach.

With --user it is that of a user of this name and the groups of --group, who may
do what roles grant to them, and nothing else. The cluster signs a certificate,
which is good until it expires: nothing takes it back before. Its key is made
here and is nowhere but in what is printed, or in the file of --out, which only
its owner can read.`

const getKubeconfigExample = `  kluster get kubeconfig --out admin.conf
  kluster get kubeconfig --user dev --group readers --expires 8h --out dev.conf`

// kubeconfigOptions are the flags of "get kubeconfig".
type kubeconfigOptions struct {
	user   create.UserOptions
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
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, flag := range []string{"group", "expires"} {
				if cmd.Flags().Changed(flag) && !cmd.Flags().Changed("user") {
					return command.UsageError(cmd, "--%s is for a --user", flag)
				}
			}
			return runGetKubeconfig(cmd.Context(), a, opts, cmd.Flags().Changed("user"))
		},
	}
	a.AddCluster(cmd, &opts.user.Cluster)
	f := cmd.Flags()
	f.BoolVar(&opts.user.Internal, "internal", false, "for use inside the cluster's network")
	f.StringVar(&opts.user.User, "user", "", "`NAME` of a user who may do what roles grant")
	f.StringSliceVar(&opts.user.Groups, "group", nil, "`GROUP` that the user is in (repeatable)")
	f.DurationVar(&opts.user.Expires, "expires", 24*time.Hour, "how long the user's kubeconfig is good for")
	f.StringVar(&opts.out.Path, "out", "", "write it to `FILE` with mode 0600; a kubeconfig with other entries keeps them")
	command.AddForce(cmd, &opts.out.Force, "the file of --out")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format; name is the context's", command.FormatYAML, command.FormatJSON, command.FormatName)
	return cmd
}

func runGetKubeconfig(ctx context.Context, a *app, opts *kubeconfigOptions, limited bool) error {
	if err := opts.checkOut(); err != nil {
		return err
	}
	clusters, err := a.Existing(ctx, &opts.user.Cluster)
	if err != nil {
		return err
	}
	var conf []byte
	if limited {
		conf, err = clusters.UserKubeconfig(ctx, opts.user)
	} else {
		conf, err = clusters.Kubeconfig(ctx, opts.user.Cluster, opts.user.Internal)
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
		return a.mergeKubeconfig(ctx, opts.out.Path, conf)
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

// mergeKubeconfig always reports the merge, because the file may be meant for somebody else.
func (a *app) mergeKubeconfig(ctx context.Context, path string, conf []byte) error {
	warning, err := kubeconfig.Merge(ctx, path, conf)
	if warning != "" {
		fmt.Fprintln(a.Streams.Err, "warning:", warning)
	}
	if err == nil {
		fmt.Fprintf(a.Streams.Err, "merged into %s, which keeps its other credentials; --force replaces the file\n", path)
	}
	return err
}

func printKubeconfig(w io.Writer, format string, conf []byte) error {
	switch format {
	case command.FormatJSON:
		compact, err := yaml.YAMLToJSON(conf)
		if err != nil {
			return fmt.Errorf("turning the kubeconfig into JSON: %w", err)
		}
		return command.PrintJSON(w, json.RawMessage(compact))
	case command.FormatName:
		var named struct {
			Context string `json:"current-context"`
		}
		if err := yaml.Unmarshal(conf, &named); err != nil {
			return fmt.Errorf("reading the kubeconfig: %w", err)
		}
		_, err := fmt.Fprintln(w, named.Context)
		return err
	default:
		_, err := w.Write(conf)
		return err
	}
}
