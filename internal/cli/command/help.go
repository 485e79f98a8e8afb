package command

import (
	"cmp"
	"fmt"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// commonFlag is the annotation of the flags that help shows first.
const commonFlag = "common"

// Common marks flags that most users of a command need. Help lists its other flags after them.
func Common(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		cmd.Flag(name).Annotations = map[string][]string{commonFlag: nil}
	}
}

// Hide leaves flags out of the help. They keep working.
func Hide(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		cmd.Flag(name).Hidden = true
	}
}

// SplitFlags returns a command's common flags and the rest. If none is marked, all are common.
func SplitFlags(cmd *cobra.Command) (common, more *pflag.FlagSet) {
	common = pflag.NewFlagSet("common", pflag.ContinueOnError)
	more = pflag.NewFlagSet("more", pflag.ContinueOnError)
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if _, marked := f.Annotations[commonFlag]; marked {
			common.AddFlag(f)
		} else {
			more.AddFlag(f)
		}
	})
	if !common.HasFlags() {
		return more, common
	}
	return common, more
}

func flagHelp(cmd *cobra.Command, width int) string {
	common, more := SplitFlags(cmd)
	text := common.FlagUsagesWrapped(width)
	if more.HasAvailableFlags() {
		text += "\nMore Flags:\n" + more.FlagUsagesWrapped(width)
	}
	return text
}

func init() {
	cobra.EnableCommandSorting = false // commands are added with the common ones first
	cobra.AddTemplateFunc("flagHelp", flagHelp)
}

// usageTemplate is cobra's, with the common flags first and all flags wrapped.
func usageTemplate(width int) string {
	return strings.NewReplacer(
		".LocalFlags.FlagUsages", fmt.Sprint("flagHelp . ", width),
		".FlagUsages", fmt.Sprint(".FlagUsagesWrapped ", width),
	).Replace(new(cobra.Command).UsageTemplate())
}

// WrapHelp makes the help of root and its subcommands list common flags first, and fit the terminal.
func WrapHelp(root *cobra.Command) {
	root.SetUsageTemplate(usageTemplate(Width))
	root.InitDefaultHelpCmd()
	if help, _, err := root.Find([]string{"help"}); err == nil && help != root {
		help.Args = checkHelpTopic
		root.RemoveCommand(help) // cobra adds it again when it executes, as it does by default
	}
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		// Scripts test for a flag with "--help | grep -q", which stops reading at the first match.
		signal.Ignore(syscall.SIGPIPE)
		fmt.Fprint(cmd.OutOrStdout(), Help(cmd, WidthOf(cmd.OutOrStdout())))
	})
}

// checkHelpTopic refuses words that name no command. Those after a command without subcommands are its arguments.
func checkHelpTopic(help *cobra.Command, words []string) error {
	cmd, rest, err := help.Root().Find(words)
	if err != nil {
		return err
	}
	if !cmd.HasSubCommands() {
		return nil
	}
	return SubcommandNeeded(cmd, rest)
}

// Help returns a command's help for a terminal of some width. It is written for Width, and wrapped again
// for a narrower one, except for lists and examples.
func Help(cmd *cobra.Command, width int) string {
	description := strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short))
	if width < Width {
		description = Reflow(description, width)
	}
	cmd.SetUsageTemplate(usageTemplate(min(width, Width)))
	return description + "\n\n" + cmd.UsageString()
}
