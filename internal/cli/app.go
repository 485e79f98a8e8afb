package cli

import "github.com/kluster-project/kluster/internal/cli/command"

// app wraps command.App so that this package can add methods to it.
type app struct {
	*command.App
	// args is the command line, without the binary's name.
	args []string
}

func newApp(streams command.Streams, deps command.Deps) *app {
	return &app{App: command.NewApp(streams, deps)}
}
