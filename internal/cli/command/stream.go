package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// StandardStream is the file name that means standard input or output.
const StandardStream = "-"

// Input is a seekable file that the user named, or a temporary copy of a stream.
type Input struct {
	File      *os.File
	Temporary bool
}

// Close closes the file, and removes a temporary one. Windows requires this order.
func (in *Input) Close() {
	in.File.Close()
	if in.Temporary {
		os.Remove(in.File.Name())
	}
}

// KeepStream opens the named input. A pipe or standard input ("-") is first copied to a temporary file.
func (a *App) KeepStream(ctx context.Context, name, what string) (*Input, error) {
	in := a.Streams.In
	if name != StandardStream {
		f, err := os.Open(name)
		if err != nil {
			return nil, BadInput("%w", err)
		}
		if info, err := f.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeCharDevice|os.ModeSocket) == 0 {
			return &Input{File: f}, err
		}
		defer f.Close()
		in = f
	}
	dir, err := a.Deps.CacheDir()
	if err != nil {
		return nil, err
	}
	dir = filepath.Join(dir, "tmp") // files left here are removed after a day
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, fmt.Errorf("creating the cache directory: %w", err)
	}
	f, err := os.CreateTemp(dir, "stream-")
	if err != nil {
		return nil, fmt.Errorf("copying %s to a temporary file: %w", what, err)
	}
	done := a.Reporter().Start("Reading "+what, 0)
	err = copyContext(ctx, f, in)
	done(err)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("copying %s to a temporary file: %w", what, err), f.Close(), os.Remove(f.Name()))
	}
	return &Input{File: f, Temporary: true}, nil
}

// copyContext copies r to w until EOF or until ctx is done.
func copyContext(ctx context.Context, w io.Writer, r io.Reader) error {
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(w, r)
		copied <- err
	}()
	select {
	case err := <-copied:
		return err
	case <-ctx.Done():
		return context.Cause(ctx) // the goroutine runs until the pipe closes or the process exits
	}
}
