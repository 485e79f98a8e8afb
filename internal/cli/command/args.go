package command

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// suggestionDistance is the maximum edit distance for "did you mean" suggestions.
const suggestionDistance = 2

// NoArgs rejects positional arguments.
func NoArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return UsageError(cmd, "%s takes no arguments, but got %q", cmd.CommandPath(), args[0])
	}
	return nil
}

// SubcommandNeeded validates the arguments of a command that only has subcommands. Any argument
// causes an "unknown command" error, which suggests similar commands.
func SubcommandNeeded(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if meant := habitualCommand(cmd, args); meant != "" {
		return UsageError(cmd, "unknown command %q for %q; did you mean %q?", args[0], cmd.CommandPath(), "kluster "+meant)
	}
	if near := commandsLike(cmd, args[0]); len(near) > 0 {
		return UsageError(cmd, "unknown command %q for %q; did you mean \"%s\"?", args[0], cmd.CommandPath(), strings.Join(near, `" or "`))
	}
	if cmd.HasParent() {
		return UsageError(cmd, "unknown command %q for %q; available commands: %s", args[0], cmd.CommandPath(), strings.Join(childNames(cmd), ", "))
	}
	return UsageError(cmd, "unknown command %q for %q", args[0], cmd.CommandPath())
}

// commandsLike returns the commands below cmd that are named word, or else its subcommands with similar names.
func commandsLike(cmd *cobra.Command, word string) []string {
	if paths := commandsNamed(cmd, word); len(paths) > 0 {
		return paths
	}
	cmd.SuggestionsMinimumDistance = suggestionDistance
	return cmd.SuggestionsFor(word)
}

func commandsNamed(cmd *cobra.Command, word string) []string {
	var paths []string
	for _, child := range cmd.Commands() {
		if !child.IsAvailableCommand() {
			continue
		}
		if child.Name() == word {
			paths = append(paths, child.CommandPath())
		}
		paths = append(paths, commandsNamed(child, word)...)
	}
	return paths
}

// FlagError converts a pflag error to a usage error that suggests a similar flag or describes the
// expected value.
func FlagError(cmd *cobra.Command, err error) error {
	if value, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if problem := describeParseError(value); problem != "" {
			return UsageError(cmd, "--%s: %q %s", value.GetFlag().Name, value.GetValue(), problem)
		}
	}
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	if !isUnknown {
		return UsageError(cmd, "%w", err)
	}

	var advice string
	if unknown.GetSpecifiedShortnames() == "" {
		advice = DidYouMean(nearestFlag(cmd, unknown.GetSpecifiedName()))
	}
	if strings.Contains(cmd.Use, "-- ") {
		advice = cmp.Or(advice, ";") + " put -- before the arguments of the inner command: " + cmd.UseLine()
	}
	return UsageError(cmd, "%w%s", err, advice)
}

// describeParseError returns a readable message for a parse error from a built-in flag type. It
// returns "" for custom flag types, which have their own messages.
func describeParseError(value *pflag.InvalidValueError) string {
	switch value.GetFlag().Value.Type() {
	case "int", "int64":
		if errors.Is(value, strconv.ErrRange) {
			return "is too large"
		}
		if _, err := strconv.ParseFloat(value.GetValue(), 64); err == nil {
			return "is not an integer"
		}
		return "is not a number"
	case "duration":
		return "is not a duration such as 30s, 5m or 1h30m"
	case "bool":
		return "must be true or false"
	}
	return ""
}

// DidYouMean returns a "did you mean" suffix for an error message, or "" if there is no suggestion.
func DidYouMean(near string) string {
	if near == "" {
		return ""
	}
	return "; did you mean " + near + "?"
}

// nearestFlag returns the flag, with its dashes, that is most similar to the one the user typed. It
// returns "" if no flag is similar.
func nearestFlag(cmd *cobra.Command, written string) string {
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { // includes the inherited flags, once parsing has begun
		if !f.Hidden {
			names = append(names, f.Name)
		}
	})
	if meant := flagHabits[written]; slices.Contains(names, meant) {
		return "--" + meant
	}
	if near := suggest.Nearest(written, names); near != "" {
		return "--" + near
	}
	return ""
}

// Choice is a flag value restricted to a fixed set of strings.
type Choice struct {
	Value   string
	allowed []string
}

func (c *Choice) String() string { return c.Value }

// Type implements pflag.Value.
func (c *Choice) Type() string { return strings.Join(c.allowed, "|") }

// Set implements pflag.Value.
func (c *Choice) Set(value string) error {
	if !slices.Contains(c.allowed, value) {
		return fmt.Errorf("must be one of: %s", strings.Join(c.allowed, ", "))
	}
	c.Value = value
	return nil
}

// AddChoice adds a Choice flag with shell completion. The first allowed value is the default.
func AddChoice(cmd *cobra.Command, c *Choice, name, short, usage string, allowed ...string) {
	*c = Choice{Value: allowed[0], allowed: allowed}
	cmd.Flags().VarP(c, name, short, usage)
	Complete(cmd, name, cobra.FixedCompletions(allowed, cobra.ShellCompDirectiveNoFileComp))
}

// Complete registers shell completion for a flag. It panics if the flag does not exist, so any test
// that builds the command tree catches the mistake.
func Complete(cmd *cobra.Command, flag string, f cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, f); err != nil {
		panic(err)
	}
}

// AtMost rejects more than n positional arguments.
func AtMost(n int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) > n {
			return UsageError(cmd, "%s takes at most %d argument, but got %d", cmd.CommandPath(), n, len(args))
		}
		return nil
	}
}

// NewGroupCmd returns a command that only groups subcommands.
func NewGroupCmd(use, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  SubcommandNeeded,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return UsageError(cmd, "%s requires a subcommand: %s", cmd.CommandPath(), strings.Join(childNames(cmd), ", "))
		},
	}
	cmd.Flags().SetInterspersed(false) // report an unknown subcommand rather than its unknown flags
	cmd.AddCommand(children...)
	return cmd
}

func childNames(cmd *cobra.Command) []string {
	var names []string
	for _, child := range cmd.Commands() {
		if child.IsAvailableCommand() {
			names = append(names, child.Name())
		}
	}
	return names
}

// Given returns value if the flag was set on the command line, and nil otherwise.
func Given[T any](cmd *cobra.Command, flag string, value *T) *T {
	if cmd.Flags().Changed(flag) {
		return value
	}
	return nil
}

// CheckSet refuses a --set that would silently overrule another flag.
func CheckSet(cmd *cobra.Command, flags clusterconfig.Flags) error {
	if err := flags.CheckSet(); err != nil {
		return UsageError(cmd, "%w", err)
	}
	return nil
}

// AliasFlag makes --alias another spelling of --name. It does nothing if cmd has no flag --name, or
// already has a flag --alias.
func AliasFlag(cmd *cobra.Command, alias, name string) {
	if cmd.Flags().Lookup(name) == nil || cmd.Flags().Lookup(alias) != nil {
		return
	}
	others := cmd.Flags().GetNormalizeFunc()
	cmd.Flags().SetNormalizeFunc(func(flags *pflag.FlagSet, written string) pflag.NormalizedName {
		if written == alias {
			written = name
		}
		return others(flags, written)
	})
}
