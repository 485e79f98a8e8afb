package command

import (
	"bytes"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/failure"
)

// OutFile is a file that a command writes. It may replace an empty file or one of its own kind.
// Any other file needs --force.
type OutFile struct {
	Path  string
	Force bool
}

// AddForce adds --force to a command.
func AddForce(cmd *cobra.Command, force *bool, what string) {
	cmd.Flags().BoolVar(force, "force", false, "overwrite "+what+" whatever it contains")
}

// Check refuses to replace a file unless isKind recognizes it. kind names what the command writes,
// such as "a kubeconfig". Devices, pipes and unusable paths are left to the writer.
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

// Marked recognizes files that have a mark in their first kilobyte.
func Marked(mark string) func(*os.File) bool {
	return func(f *os.File) bool {
		head, err := io.ReadAll(io.LimitReader(f, 1024))
		return err == nil && bytes.Contains(head, []byte(mark))
	}
}
