package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

func TestEveryAliasFindsItsCommand(t *testing.T) {
	used := map[string]bool{}
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		used[cmd.Name()], used[pathOf(cmd)] = true, true
		for _, alias := range cmd.Aliases {
			if found, _, _ := cmd.Parent().Find([]string{alias}); found != cmd {
				t.Errorf("alias %q of %s runs %s", alias, cmd.CommandPath(), found.CommandPath())
			}
			if slices.ContainsFunc(cmd.Parent().Commands(), func(c *cobra.Command) bool { return c.Name() == alias }) {
				t.Errorf("alias %q of %s is also a command", alias, cmd.CommandPath())
			}
		}
	})
	for key := range aliases {
		if !used[key] {
			t.Errorf("aliases lists %q, which is not a command", key)
		}
	}
}

func TestNameIsAcceptedWhereverClusterIs(t *testing.T) {
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		if cmd.Flags().Lookup("cluster") == nil {
			return
		}
		if err := cmd.ParseFlags([]string{"--name", "dev"}); err != nil {
			t.Errorf("%s: %v", cmd.CommandPath(), err)
		}
		ownMeaning := slices.Contains([]string{"load", "e2e run", "e2e matrix"}, pathOf(cmd))
		if selected := cmd.Flag("cluster").Value.String() == "dev"; selected == ownMeaning {
			t.Errorf("%s --name: selects the cluster = %v", cmd.CommandPath(), selected)
		}
	})
}

func TestHelpFitsTheTerminal(t *testing.T) {
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		var help strings.Builder
		cmd.SetOut(&help)
		cmd.InitDefaultHelpFlag()
		if err := cmd.Help(); err != nil || help.Len() == 0 {
			t.Errorf("%s has no help: %v", cmd.CommandPath(), err)
		}
		for _, line := range strings.Split(help.String(), "\n") {
			if len(line) > command.Width {
				t.Errorf("%s: a help line is %d columns wide: %s", cmd.CommandPath(), len(line), line)
			}
		}
	})
}

func TestBundleSaveDefaultsToTheEngineArchitecture(t *testing.T) {
	if arch := newBundleSaveCmd(quietApp()).Flag("arch").Value.String(); arch != "" {
		t.Errorf("--arch defaults to %q", arch)
	}
}
