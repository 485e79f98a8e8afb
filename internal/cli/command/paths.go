package command

import (
	"regexp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// pathWord matches the placeholders that stand for a path, in a usage line or in a flag's help.
var pathWord = regexp.MustCompile(`\b(FILE|DIR|PATH|REPORT)\b`)

// CompletePaths lets the shell complete file names for each flag and argument whose placeholder is a path, in
// cmd and its subcommands. It keeps the completions that they have.
func CompletePaths(cmd *cobra.Command) {
	files := cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
	if cmd.ValidArgsFunction == nil && pathWord.MatchString(cmd.Use) {
		cmd.ValidArgsFunction = files
	}

	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		if _, isCompleted := cmd.GetFlagCompletionFunc(f.Name); !isCompleted && pathWord.MatchString(placeholder) {
			Complete(cmd, f.Name, files)
		}
	})

	for _, child := range cmd.Commands() {
		CompletePaths(child)
	}
}
