package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"

	"golang.org/x/term"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/provider"
)

// AttachTerminal puts the user's terminal in raw mode, and sends the terminal's size to the command
// now and after each resize. Call restore after the command exits.
func (a *App) AttachTerminal(ctx context.Context, command *provider.Command) (restore func(), err error) {
	in := a.Terminal()
	if in == nil {
		return nil, BadInput("cannot use -t: standard input is not a terminal")
	}
	fd := int(in.Fd())
	columns, rows, err := term.GetSize(fd)
	if err != nil {
		return nil, fmt.Errorf("getting the terminal size: %w", err)
	}
	state, err := term.MakeRaw(fd)
	if err != nil {
		return nil, fmt.Errorf("setting the terminal to raw mode: %w", err)
	}
	sizes, stop := watchSize(ctx, fd)
	command.TTY, command.Cols, command.Rows, command.Resize = true, uint(columns), uint(rows), sizes
	return func() {
		stop()
		_ = term.Restore(fd, state) // fails only if the terminal is gone
	}, nil
}

// Terminal returns standard input if it is a terminal, and nil otherwise.
func (a *App) Terminal() *os.File {
	if in, ok := a.Streams.In.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		return in
	}
	return nil
}

// PrintsToTerminal reports whether standard output is a terminal.
func (a *App) PrintsToTerminal() bool {
	out, ok := a.Streams.Out.(*os.File)
	return ok && term.IsTerminal(int(out.Fd()))
}

// watchSize sends the terminal's columns and rows after each resize, until stop is called.
func watchSize(ctx context.Context, fd int) (sizes <-chan [2]uint, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	changed := make(chan os.Signal, 1)
	host.OnResize(changed)
	out := make(chan [2]uint)
	var watch sync.WaitGroup
	watch.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
			columns, rows, err := term.GetSize(fd)
			if err != nil {
				continue
			}
			select {
			case <-ctx.Done():
				return
			case out <- [2]uint{uint(columns), uint(rows)}:
			}
		}
	})
	return out, func() {
		signal.Stop(changed)
		cancel()
		watch.Wait()
	}
}

// TerminalSize returns the size of the terminal that w writes to, or 80 by 24 if it is unknown.
func TerminalSize(w io.Writer) (columns, rows int) {
	if f, ok := w.(*os.File); ok {
		if columns, rows, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			return columns, cmp.Or(rows, 24)
		}
	}
	return 80, 24
}

// WidthOf returns the number of columns of the terminal that w writes to, or Width if there is none.
func WidthOf(w io.Writer) int {
	if f, ok := w.(*os.File); !ok || !term.IsTerminal(int(f.Fd())) {
		return Width
	}
	columns, _ := TerminalSize(w)
	return columns
}
