package command

import (
	"os"
	"os/exec"
	"testing"

	"github.com/spf13/cobra"
)

func TestHelpSucceedsIfItsReaderHasGone(t *testing.T) {
	const inChild = "KLUSTER_TEST_PRINT_HELP"
	if os.Getenv(inChild) != "" {
		root := &cobra.Command{Use: "kluster", Short: "Runs clusters"}
		WrapHelp(root)
		root.HelpFunc()(root, nil)
		os.Exit(0) // before the test binary itself prints anything
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	reader.Close()
	defer writer.Close()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env, child.Stdout = append(os.Environ(), inChild+"=1"), writer
	if err := child.Run(); err != nil {
		t.Error(err)
	}
}
