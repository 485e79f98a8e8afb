package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// The rules of docs/command-line.md hold for every command that is not listed here as an exception.
var (
	// These print the output of another program, or nothing.
	withoutResult = []string{"exec", "kubectl", "kind", "logs", "pool run", "pool maintain", "fault guard", "forward"}
	// These run until the user or another program ends them.
	endless = []string{"exec", "kubectl", "kind", "logs", "top", "pool maintain", "fault guard", "forward", "component debug"}
	// These only read, or make a change that takes effect at once.
	immediate = regexp.MustCompile(`^(get .*|(.* )?list|status|version|doctor|diff|crashes|prune|e2e compare|e2e merge|export kubeconfig|port remove|` +
		`snapshot (inspect|delete)|checkpoint delete|pool (release|delete)|registry (connect|disconnect|credentials|delete))$`)
)

func TestEveryResultIsAvailableAsData(t *testing.T) {
	for path, cmd := range leaves() {
		if slices.Contains(withoutResult, path) {
			continue
		}
		output := cmd.Flags().ShorthandLookup("o")
		if output == nil || output.Value.Set(command.FormatJSON) != nil || output.Value.Set(command.FormatYAML) != nil {
			t.Errorf("kluster %s lacks -o json or -o yaml", path)
		}
	}
}

func TestEveryCommandThatWaitsHasATimeout(t *testing.T) {
	for path, cmd := range leaves() {
		lasts := cmd.Flag("for") != nil // a fault
		if slices.Contains(endless, path) || immediate.MatchString(path) || lasts {
			continue
		}
		if timeout := cmd.Flag("timeout"); timeout == nil || timeout.Hidden {
			t.Errorf("kluster %s lacks --timeout", path)
		}
		if wait := cmd.Flag("wait"); wait != nil && wait.Name == "wait" && !wait.Hidden {
			t.Errorf("the help of kluster %s shows --wait beside --timeout", path)
		}
	}
}

// flagInUse matches the flags in a command's usage line, with their values.
var flagInUse = regexp.MustCompile(`\(.*\)|--[a-z-]+( [A-Z]+)?`)

func TestEveryCommandTakesAClusterTheSameWay(t *testing.T) {
	for path, cmd := range leaves() {
		flag := cmd.Flag("cluster")
		if flag == nil || path == "fault clear" { // its IDs are in parentheses
			continue
		}
		args := strings.Fields(flagInUse.ReplaceAllString(cmd.Use, ""))[1:]
		if len(args) == 0 {
			t.Errorf("kluster %s has no other arguments, but does not take CLUSTER", path)
		}
		if !strings.Contains(cmd.Use, "[CLUSTER") {
			continue
		}
		if err := cmd.ValidateArgs([]string{"dev"}); err != nil || flag.Value.String() != "dev" {
			t.Errorf("kluster %s dev selects %q: %v", path, flag.Value, err)
		}
	}
}

func TestHelpIsShortAndSelfContained(t *testing.T) {
	const mostFlags = 16
	sourceFile := regexp.MustCompile(`(^|[\s(])docs/`)
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		if text := cmd.Long + cmd.UsageString(); sourceFile.MatchString(text) {
			t.Errorf("the help of %s refers to a file in the repository", cmd.CommandPath())
		}
		common, _ := command.SplitFlags(cmd)
		count := 0
		common.VisitAll(func(*pflag.Flag) { count++ })
		if count > mostFlags {
			t.Errorf("%s starts with %d flags; mark the main ones with command.Common", cmd.CommandPath(), count)
		}
	})
}

func TestEveryPathCompletesFileNames(t *testing.T) {
	isPath := regexp.MustCompile(`FILE|DIR|PATH|REPORT`).MatchString
	allowsFiles := func(cmd *cobra.Command, complete cobra.CompletionFunc) bool {
		if complete == nil {
			return false
		}
		cmd.SetContext(t.Context())
		_, directive := complete(cmd, nil, "name=")
		return directive&cobra.ShellCompDirectiveNoFileComp == 0
	}

	for path, cmd := range leaves() {
		if isPath(cmd.Use) && !allowsFiles(cmd, cmd.ValidArgsFunction) {
			t.Errorf("the arguments of kluster %s do not complete file names", path)
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			complete, _ := cmd.GetFlagCompletionFunc(f.Name)
			if placeholder, _ := pflag.UnquoteUsage(f); isPath(placeholder) && !allowsFiles(cmd, complete) {
				t.Errorf("kluster %s --%s does not complete file names", path, f.Name)
			}
		})
	}
}
