package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// TestTree checks that the help text of all commands and flags follows the same conventions.
func TestTree(t *testing.T) {
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: short help %q is empty or ends with a period", cmd.CommandPath(), cmd.Short)
		}
		if cmd.Example != "" && !strings.HasPrefix(cmd.Example, "  ") {
			t.Errorf("%s: the examples are not indented", cmd.CommandPath())
		}
		for _, line := range strings.Split(cmd.Long, "\n") {
			if len(line) > command.Width {
				t.Errorf("%s: a line of help is %d columns wide: %s", cmd.CommandPath(), len(line), line)
			}
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Usage == "" || strings.HasSuffix(f.Usage, ".") {
				t.Errorf("%s --%s: usage %q is empty or ends with a period", cmd.CommandPath(), f.Name, f.Usage)
			}
		})
	})
}

func TestHelpFitsANarrowTerminal(t *testing.T) {
	const width = 60
	words := func(text string) []string {
		return slices.DeleteFunc(strings.Fields(text), func(word string) bool { return word == "#" })
	}
	eachCommand(newRootCmd(quietApp()), func(cmd *cobra.Command) {
		narrow := command.Help(cmd, width)
		for _, line := range strings.Split(narrow, "\n") {
			isCommand := strings.HasPrefix(line, "  ") && !strings.Contains(strings.TrimSpace(line), "  ") && !strings.Contains(line, "# ")
			if len(line) > width && !isCommand && strings.Contains(line, " ") {
				t.Errorf("%s: a line of help is %d columns wide: %s", cmd.CommandPath(), len(line), line)
			}
		}
		if !slices.Equal(words(narrow), words(command.Help(cmd, command.Width))) {
			t.Errorf("%s: wrapping changed the words of its help:\n%s", cmd.CommandPath(), narrow)
		}
	})
}

// eachCommand visits a command and its descendants, except cobra's completion commands.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, child := range cmd.Commands() {
		if child.Name() != "completion" {
			eachCommand(child, visit)
		}
	}
}
