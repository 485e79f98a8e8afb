package failure

import (
	"fmt"
	"io"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// maxOutputLines limits the lines shown from a failed command's output.
const maxOutputLines = 40

// Print writes err for the user: the message, the tail of the captured output, the log path and one
// line per hint.
func Print(w io.Writer, err error) { PrintFor(w, err, anyFlag) }

// PrintFor is like Print, but omits the hints that need a flag that the command lacks.
func PrintFor(w io.Writer, err error, hasFlag func(name string) bool) {
	if err == nil {
		return
	}
	var b strings.Builder
	message := strings.TrimRight(err.Error(), "\n")
	fmt.Fprintf(&b, "error: %s\n", strings.ReplaceAll(message, "\n", "\n  "))
	outs, logs := outputs(err)
	for _, out := range outs {
		if !strings.Contains(message, strings.TrimSpace(out)) {
			writeTail(&b, out)
		}
	}
	for _, log := range logs {
		fmt.Fprintf(&b, "log: %s\n", log)
	}
	for _, text := range hintsFor(err, hasFlag) {
		fmt.Fprintf(&b, "hint: %s\n", strings.ReplaceAll(text, "\n", "\n  "))
	}
	_, _ = io.WriteString(w, encode.Terminal(b.String())) // a write error on stderr cannot be reported
}

func writeTail(b *strings.Builder, out string) {
	lines := strings.Split(strings.TrimRight(out, "\n"), "\n")
	if cut := len(lines) - maxOutputLines; cut > 0 {
		fmt.Fprintf(b, "  | (%d earlier lines omitted)\n", cut)
		lines = lines[cut:]
	}
	for _, line := range lines {
		fmt.Fprintf(b, "  | %s\n", strings.TrimRight(line, "\r"))
	}
}
