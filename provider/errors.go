package provider

import (
	"fmt"
	"strings"
)

// Error returns the command, its exit status and the tail of its output.
func (e *ExecError) Error() string {
	msg := fmt.Sprintf("%s: command %q exited with status %d", e.Node, strings.Join(e.Args, " "), e.Code)
	if e.Output != "" {
		msg += ":\n" + strings.TrimRight(e.Output, "\n")
	}
	return msg
}
