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

// KeepStream opens the named input as a seekable file. A pipe or standard input ("-") is first
// copied to a temporary file. The boolean result is then true, and the caller must remove the file.
func (a *App) KeepStream(ctx context.Context, name, what string) (_ *os.File, kept bool, err error) {
	in := a.Streams.In
	if name != StandardStream {
		f, err := os.Open(name)
		if err != nil {
			return nil, false, BadInput("%w", err)
		}
		if info, err := f.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeCharDevice|os.ModeSocket) == 0 {
			return f, false, err
		}
		defer f.Close()
		in = f
	}
	dir, err := a.Deps.CacheDir()
	if err != nil {
		return nil, false, err
	}
	dir = filepath.Join(dir, "tmp") // files left here are removed after a day
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, false, fmt.Errorf("creating the cache directory: %w", err)
	}
	f, err := os.CreateTemp(dir, "stream-")
	if err != nil {
		return nil, false, fmt.Errorf("copying %s to a temporary file: %w", what, err)
	}
	done := a.Reporter().Start("Reading "+what, 0)
	err = copyContext(ctx, f, in)
	done(err)
	if err != nil {
		return nil, false, errors.Join(fmt.Errorf("copying %s to a temporary file: %w", what, err), f.Close(), os.Remove(f.Name()))
	}
	return f, true, nil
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
