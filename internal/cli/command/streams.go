package command

import (
	"io"
	"os"
)

// Streams holds a command's standard input, output and error.
type Streams struct {
	In  io.Reader
	Out io.Writer
	Err io.Writer
}

// StdStreams returns the standard streams of the process.
func StdStreams() Streams { return Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr} }

// ExitStatus is an error that only sets the exit status. No message is printed, because the command
// that failed has already printed its own.
type ExitStatus int

func (ExitStatus) Error() string { return "the command failed" }
