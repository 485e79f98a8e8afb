package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// StandardStream is the name of a file that is standard input or output.
const StandardStream = "-"

// KeepStream opens a file that is read more than once. What comes through a pipe, or from
// standard input ("-"), is kept in a file of the cache, which is the caller's to remove.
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
	dir = filepath.Join(dir, "tmp") // what a killed command leaves there goes after a day
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, false, fmt.Errorf("making the cache folder: %w", err)
	}
	f, err := os.CreateTemp(dir, "stream-")
	if err != nil {
		return nil, false, fmt.Errorf("keeping %s: %w", what, err)
	}
	done := a.Reporter().Start("reading "+what, 0)
	err = copyDuring(ctx, f, in)
	done(err)
	if err != nil {
		return nil, false, errors.Join(fmt.Errorf("keeping %s: %w", what, err), f.Close(), os.Remove(f.Name()))
	}
	return f, true, nil
}

// copyDuring copies until the end or that of a context, whichever is first.
func copyDuring(ctx context.Context, w io.Writer, r io.Reader) error {
	copied := make(chan error, 1)
	go func() {
		_, err := io.Copy(w, r)
		copied <- err
	}()
	select {
	case err := <-copied:
		return err
	case <-ctx.Done():
		return context.Cause(ctx) // the copy ends with its pipe, or with the process
	}
}
