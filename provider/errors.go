package provider

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Error returns the command, its exit status and the tail of its output.
func (e *ExecError) Error() string {
	msg := fmt.Sprintf("%s: command %q exited with status %d", e.Node, CommandSummary(e.Args), e.Code)
	if e.Output != "" {
		msg += ":\n" + strings.TrimRight(e.Output, "\n")
	}
	return msg
}

// CommandSummary describes a command line for an error message, without the script that it passes to a shell.
func CommandSummary(args []string) string {
	for i := range len(args) - 2 {
		isShell := slices.Contains([]string{"sh", "bash"}, path.Base(args[i]))
		takesScript := strings.HasPrefix(args[i+1], "-") && strings.HasSuffix(args[i+1], "c")
		if isShell && takesScript && isLong(args[i+2]) {
			return strings.Join(args[:i+2], " ") + " ..."
		}
	}
	return strings.Join(args, " ")
}

// longScript is the length from which a script would hide the rest of a message.
const longScript = 60

func isLong(script string) bool { return len(script) >= longScript || strings.Contains(script, "\n") }
