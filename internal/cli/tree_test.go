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
	create, _, err := newRootCmd(quietApp()).Find([]string{"create"})
	if err != nil {
		t.Fatal(err)
	}

	narrow := command.Help(create, width)

	description, _, _ := strings.Cut(narrow, "\n\n")
	_, flags, _ := strings.Cut(narrow, "\nFlags:")
	for line := range strings.SplitSeq(description+flags, "\n") {
		if len(line) > width {
			t.Errorf("a line of help is %d columns wide, want at most %d: %s", len(line), width, line)
		}
	}
	if !slices.Equal(strings.Fields(narrow), strings.Fields(command.Help(create, command.Width))) {
		t.Errorf("wrapping changed the words of the help:\n%s", narrow)
	}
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
