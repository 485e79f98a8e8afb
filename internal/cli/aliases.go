package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// aliases maps commands to their aliases. A key is either a full command path, or a single word
// that matches every command with that name.
var aliases = map[string][]string{
	"list":      {"ls"},
	"delete":    {"remove", "rm"},
	"remove":    {"delete", "rm"},
	"uninstall": {"remove", "delete", "rm"},
	"clear":     {"remove", "delete", "rm"},
	"add":       {"create"},
	"save":      {"create"},
	"install":   {"add"},
	"inspect":   {"describe", "show"},
	"resume":    {"unpause"},

	"registry create":  {"add"},
	"build node-image": {"image"},

	"addon":     {"addons"},
	"bundle":    {"bundles"},
	"component": {"components"},
	"fault":     {"faults"},
	"node":      {"nodes"},
	"pool":      {"pools"},
	"port":      {"ports"},
	"registry":  {"registries"},
	"runtime":   {"runtimes"},
	"snapshot":  {"snapshots"},

	"clusters": {"cluster"},
	"images":   {"image"},
	"nodes":    {"node"},
	"versions": {"version"},
}

// addAliases adds aliases to cmd and its subcommands. For compatibility with kind, it also makes
// --name an alias for --cluster, unless the command has its own --name flag.
func addAliases(cmd *cobra.Command) {
	for _, key := range []string{cmd.Name(), pathOf(cmd)} {
		if names, ok := aliases[key]; ok {
			cmd.Aliases = names
		}
	}
	command.AliasFlag(cmd, "name", "cluster")
	for _, child := range cmd.Commands() {
		addAliases(child)
	}
}

// pathOf returns cmd's path without "kluster", such as "node add".
func pathOf(cmd *cobra.Command) string {
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	return path
}

const clusterArgHelp = "\n\nCLUSTER defaults to the only cluster, or to the cluster of the current kubeconfig context."

// clusterWord drops a leading "cluster" argument, as in "kind create cluster", and then calls check
// with the remaining arguments.
func clusterWord(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 && args[0] == "cluster" {
			args = args[1:]
		}
		return check(cmd, args)
	}
}

// notAGroup catches command words in the wrong order. For example, "kluster create registry"
// probably means "kluster registry create", not a cluster named "registry".
func notAGroup(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if meant, rest, err := cmd.Root().Find([]string{args[0], cmd.Name()}); err == nil && len(rest) == 0 {
		return command.UsageError(cmd, "%q is a command; did you mean %q? To use it as a cluster name, specify --name %[1]s", args[0], meant.CommandPath())
	}
	return nil
}

var verbosityLevel = regexp.MustCompile(`^\d+$`)

// refuseVerbosityLevel catches "-v 3", which sets a level in kubectl and kind. Here the number would
// become an argument, such as a cluster's name. args is the whole command line.
func refuseVerbosityLevel(cmd *cobra.Command, args []string) error {
	verbose := cmd.Flags().Lookup("verbose")
	if verbose == nil || !verbose.Changed {
		return nil
	}
	if end := slices.Index(args, "--"); end >= 0 {
		args = args[:end]
	}
	i := slices.IndexFunc(args, func(arg string) bool { return arg == "-v" || arg == "--verbose" })
	if i >= 0 && i+1 < len(args) && verbosityLevel.MatchString(args[i+1]) {
		return command.UsageError(cmd, "%s takes no level; remove %q, or put it before %[1]s if it is an argument", args[i], args[i+1])
	}
	return nil
}
