package provider

import (
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/shellquote"
)

// Error returns the command, its exit status and the tail of its output.
func (e *ExecError) Error() string {
	msg := fmt.Sprintf("%s: command %q exited with status %d", e.Node, shellquote.Summary(e.Args), e.Code)
	if e.Output != "" {
		msg += ":\n" + strings.TrimRight(e.Output, "\n")
	}
	return msg
}
