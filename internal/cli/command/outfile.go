package command

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// OutFile is a command's output file. Without --force, an existing file is overwritten only if it
// is empty or has the same format as the output.
type OutFile struct {
	Path  string
	Force bool
}

// AddForce adds --force to a command.
func AddForce(cmd *cobra.Command, force *bool, what string) {
	cmd.Flags().BoolVar(force, "force", false, "overwrite "+what+" regardless of its contents")
}

// Check refuses to overwrite a regular file that has a different format. isKind() recognizes the
// expected format, and kind names it in the error, for example "a kubeconfig".
func (o OutFile) Check(kind string, isKind func(*os.File) bool) error {
	if info, err := os.Stat(o.Path); o.Force || err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return nil
	}
	f, err := os.Open(o.Path)
	if err != nil {
		return BadInput("checking the existing file: %w", err)
	}
	defer f.Close()
	if isKind(f) {
		return nil
	}
	return failure.With(fmt.Errorf("%s exists and is not %s", o.Path, kind),
		failure.Exit(failure.CodeUsage), failure.Hint("choose another file, or overwrite this one with --force"))
}

// Marked returns a function that reports whether the given text is in a file's first kilobyte.
func Marked(mark string) func(*os.File) bool {
	return func(f *os.File) bool {
		head, err := io.ReadAll(io.LimitReader(f, 1024))
		return err == nil && bytes.Contains(head, []byte(mark))
	}
}
