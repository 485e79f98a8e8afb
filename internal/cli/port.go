package cli

import (
	"context"
	"net/netip"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/hostport"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

const portLong = `Manage the host ports that forward to a cluster's LoadBalancer Services.

For example, 8080:80 forwards host port 8080 to the first LoadBalancer Service with port 80, and
8080:svc/web:80 forwards it to the Service "web". Publish ports with "kluster create --port", or add
them to a running cluster with "kluster port add".`

const portExample = `  kluster port add 8080:80
  kluster port remove 8080`

func newPortCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("port", "List, add and remove host ports that forward to Services",
		newPortAddCmd(a), newPortListCmd(a), newPortRemoveCmd(a))
	cmd.Long, cmd.Example = portLong, portExample
	return cmd
}

func newPortAddCmd(a *app) *cobra.Command {
	var output command.Choice
	var name, namespace string
	cmd := &cobra.Command{
		Use:   "add [ADDRESS:]HOSTPORT:[svc/NAME:]PORT...",
		Short: "Forward host ports to Services of a running cluster",
		Long: `Forward host ports to the LoadBalancer Services of a running cluster, and print the host addresses.
ADDRESS defaults to 127.0.0.1, and HOSTPORT 0 picks a free port.

Without a Service name, connections go to the first LoadBalancer Service that has PORT, which may be
created later. With svc/NAME, svc/NAMESPACE/NAME or svc/NAME.NAMESPACE, they go to the current
external IP of that Service. If the Service gets another IP, remove the port and add it again.

The ports are stopped, started and deleted with the cluster. If any port is unavailable, for example
because it is in use on the host, none are added.`,
		Example: `  # Forward host ports 8080 and 8443 to Service ports 80 and 443
  kluster port add 8080:80 8443:443

  # Forward to the Service "web" in the namespace "shop"
  kluster port add 8080:svc/web:80 -n shop

  # Pick a free host port
  kluster port add 0:80 --cluster ci

  # Listen on all host addresses
  kluster port add 0.0.0.0:8080:80`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return command.UsageError(cmd, "no port specified; for example, 8080:80 forwards host port 8080 to Service port 80")
			}
			ports, err := clusterconfig.CheckPorts(args, namespace)
			if err != nil {
				return err
			}
			env, err := a.Existing(cmd.Context(), &name)
			if err != nil {
				return err
			}
			added, err := hostport.Add(cmd.Context(), env, name, ports)
			if err != nil {
				return err
			}
			a.Close()
			return command.Show(a.Streams.Out, output.Value, command.ListOf(added), portTable)
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	a.AddCluster(cmd, &name)
	cmd.Flags().StringVarP(&namespace, "namespace", "n", "default", "`NAMESPACE` of the Services given as svc/NAME")
	command.Complete(cmd, "namespace", cobra.NoFileCompletions)
	command.AddOutput(cmd, &output, command.FormatName, command.FormatTable)
	return cmd
}

func newPortListCmd(a *app) *cobra.Command {
	return command.NewClusterListCmd(a.App, &cobra.Command{
		Use:     "list",
		Short:   "List the host ports that forward to Services",
		Example: "  kluster port list\n  kluster port list --cluster ci -o name",
	}, hostport.List, portTable)
}

func portTable(ports []hostport.Info) command.Table {
	t := command.Table{Head: []string{"HOST", "SERVICE", "PORT", "REMOVABLE"}}
	for _, p := range ports {
		t.Rows = append(t.Rows, []string{p.Name(), command.OrDash(p.Service), strconv.Itoa(p.Port), yesOrDash(p.Removable)})
	}
	return t
}

func newPortRemoveCmd(a *app) *cobra.Command {
	var output command.Choice
	var name string
	cmd := &cobra.Command{
		Use:   "remove [ADDRESS:]HOSTPORT...",
		Short: "Remove host ports from a cluster",
		Long: `Remove host ports that were added with "kluster port add". Without ADDRESS, the port is removed from
all addresses. Ports published with "kluster create --port" cannot be removed.`,
		Example:           "  kluster port remove 8080\n  kluster port remove 0.0.0.0:8080 --cluster ci",
		ValidArgsFunction: a.removablePorts,
		RunE: func(cmd *cobra.Command, args []string) error {
			ports, err := hostPorts(cmd, args)
			if err != nil {
				return err
			}
			env, err := a.Existing(cmd.Context(), &name)
			if err != nil {
				return err
			}
			gone, err := hostport.Remove(cmd.Context(), env, name, ports)
			return a.PrintNames(output.Value, gone, err)
		},
	}
	a.AddCluster(cmd, &name)
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

// hostPorts parses [ADDRESS:]HOSTPORT arguments.
func hostPorts(cmd *cobra.Command, args []string) ([]netip.AddrPort, error) {
	if len(args) == 0 {
		return nil, command.UsageError(cmd, "no port specified; list them with: kluster port list")
	}
	var ports []netip.AddrPort
	for _, text := range args {
		port, err := netip.ParseAddrPort(text)
		if number, bad := strconv.ParseUint(text, 10, 16); bad == nil {
			port, err = netip.AddrPortFrom(netip.Addr{}, uint16(number)), nil
		}
		if err != nil || port.Port() == 0 {
			return nil, command.UsageError(cmd, "invalid host port %q: must be a port from 1 to 65535 with an optional address, such as 8080 or 127.0.0.1:8080", text)
		}
		ports = append(ports, port)
	}
	return ports, nil
}

// removablePorts provides shell completion for the host ports that can be removed.
func (a *app) removablePorts(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		name, err := cluster.Only(ctx, env, cmd.Flag("cluster").Value.String())
		if err != nil {
			return nil, err
		}
		ports, err := hostport.List(ctx, env, name)
		var names []string
		for _, p := range ports {
			if p.Removable {
				names = append(names, strconv.Itoa(p.HostPort))
			}
		}
		return names, err
	})
}
