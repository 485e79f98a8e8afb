package docker

import (
	"cmp"
	"io"

	"github.com/kluster-project/kluster/provider"
)

// tailSize is the number of bytes of command output to keep in an error.
const tailSize = 4 << 10

// outputs forwards a command's output to the caller's writers and keeps the tail of each stream.
type outputs struct {
	stdout, stderr         io.Writer
	stdoutTail, stderrTail tail
}

func newOutputs(cmd provider.Command) *outputs {
	o := &outputs{}
	o.stdout = tee(&o.stdoutTail, cmd.Stdout)
	o.stderr = tee(&o.stderrTail, cmd.Stderr)
	return o
}

func tee(t *tail, w io.Writer) io.Writer {
	if w == nil {
		return t
	}
	return io.MultiWriter(t, w)
}

// tail returns the last output on stderr, or on stdout if stderr is empty, for use in an error. It
// returns "" if cmd.Stderr is set, because the caller already has the output.
func (o *outputs) tail(cmd provider.Command) string {
	if cmd.Stderr != nil {
		return ""
	}
	return cmp.Or(string(o.stderrTail), string(o.stdoutTail))
}

// tail is a writer that keeps the last tailSize bytes.
type tail []byte

func (t *tail) Write(b []byte) (int, error) {
	*t = append(*t, b...)
	*t = (*t)[max(0, len(*t)-tailSize):]
	return len(b), nil
}
