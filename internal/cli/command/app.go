// Package command has what the commands of kluster share: the engine's clusters, what is
// printed and how, arguments and their completion, and what a mistake is.
package command

import (
	"context"
	"io"
	"log/slog"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/fault"
	"github.com/kluster-project/kluster/internal/kubeversion"
	"github.com/kluster-project/kluster/internal/local"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// App is one run of the command: what its verbs share.
type App struct {
	Streams        Streams
	Deps           Deps
	Verbose, Quiet bool
	Target         local.Target
	// Accepts are the cluster states that the command accepts. Nil accepts all, as shell completion does.
	Accepts []cluster.State

	ctx      context.Context    //nolint:containedctx // the command's, by which an interruption is told
	labels   kubeversion.Lookup // nil during shell completion
	display  *status.Display
	unsay    func() // the display tells of interruptions until then
	clusters Clusters
	engine   provider.Provider // that of clusters
}

// NewApp gives what commands share, for these streams.
func NewApp(streams Streams, deps Deps) *App {
	if deps.LookupEnv == nil {
		deps.LookupEnv = os.LookupEnv
	}
	a := &App{Streams: streams, Deps: deps}
	a.Deps.Config = func() (config.Options, error) {
		options, err := deps.Config()
		options.LookupVersion = a.labels
		return options, err
	}
	return a
}

// Begin starts the display, once the flags are known.
func (a *App) Begin(ctx context.Context) {
	level := slog.LevelWarn
	if a.Verbose {
		level = slog.LevelDebug
	}
	a.display = status.New(a.Screen())
	slog.SetDefault(a.display.Logger(level))
	a.ctx = ctx
	a.labels = kubeversion.Upstream(ctx)
	a.unsay = a.SayThrough(func(text string) { a.display.Note("%s", text) })
}

// Screen is where work is shown to people: nowhere when the command is quiet.
func (a *App) Screen() status.Options {
	if a.Quiet {
		return status.Options{Out: io.Discard}
	}
	_, noColor := a.Deps.LookupEnv("NO_COLOR")
	return status.Options{Out: a.Streams.Err, Terminal: status.Smart(a.Streams.Err, a.Deps.LookupEnv), Width: a.width, Color: !noColor}
}

// SayThrough has interruptions told by a display until unsay; a quiet one tells
// nothing.
func (a *App) SayThrough(say func(string)) (unsay func()) {
	if a.Quiet || a.ctx == nil {
		return func() {}
	}
	return sayThrough(a.ctx, say)
}

// width of the terminal that stderr is.
func (a *App) width() int {
	if f, ok := a.Streams.Err.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			return columns
		}
	}
	return 80
}

// Close ends the display, so that what is printed next stands alone.
func (a *App) Close() {
	if a.display != nil {
		a.unsay()
		a.display.Close()
	}
}

// Manager connects to the engine on the first call, and cleans up after killed commands.
func (a *App) Manager(ctx context.Context) (Clusters, error) {
	if a.clusters != nil {
		return a.clusters, nil
	}
	clusters, err := a.Reach(ctx)
	if err != nil {
		return nil, err
	}
	a.clusters = clusters
	a.sweep(ctx)
	return clusters, nil
}

// Connect reaches the provider that was chosen.
func (a *App) Connect(ctx context.Context) (provider.Provider, error) {
	return a.Target.Connect(ctx, a.Reporter(), a.Deps.Connect)
}

// InHostCluster reports whether nodes are pods. Connect says what is wrong with the choice.
func (a *App) InHostCluster() bool {
	pods, _ := a.Target.InHostCluster()
	return pods
}

// UseEngine is for commands that are about this machine, wherever other nodes run.
func (a *App) UseEngine() { a.Target = local.Target{Provider: local.Providers[0]} }

// Reach gives the clusters of the engine.
func (a *App) Reach(ctx context.Context) (Clusters, error) {
	p, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	a.engine = p
	return a.Deps.Clusters(p, a.Reporter())
}

// Reporter hears of long work; nobody does when shell completion asks.
func (a *App) Reporter() status.Reporter {
	if a.display == nil {
		return status.Discard
	}
	return a.display
}

// sweep only reports errors: the leftovers may have nothing to do with this command.
func (a *App) sweep(ctx context.Context) {
	if a.display == nil {
		return // the shell asks for completions
	}
	ctx, cancel := context.WithTimeout(ctx, fault.OverdueTime)
	defer cancel()
	if err := a.clusters.Sweep(ctx); err != nil && ctx.Err() == nil {
		a.Reporter().Note("%v", err)
	}
}

// RaiseInotify raises the host's inotify limits if the nodes run on its kernel, and reports it.
func (a *App) RaiseInotify(ctx context.Context) error {
	if _, err := a.Manager(ctx); err != nil || a.Deps.RaiseInotify == nil {
		return err
	}
	host, err := a.engine.Host(ctx)
	if err != nil || !host.SharesKernel {
		return err
	}
	var told strings.Builder
	err = a.Deps.RaiseInotify(&told)
	if told.Len() > 0 {
		a.Reporter().Note("%s", told.String())
	}
	return err
}

// ResolveVersion returns the full Kubernetes version for a flag's value: a full version, a minor
// version or a label such as "stable". "" stays "".
func (a *App) ResolveVersion(request string) (string, error) {
	options, err := a.Deps.Config()
	if err != nil || request == "" {
		return "", err
	}
	return kubeversion.Resolve(request, options.KubernetesVersions, a.labels)
}

// LoadConfig resolves the cluster that the flags and the file ask for.
func (a *App) LoadConfig(flags config.Flags, file string) (*config.Cluster, error) {
	options, err := a.Deps.Config()
	if err != nil {
		return nil, err
	}
	var cfg *config.Cluster
	if file == "" {
		cfg, err = config.FromFlags(flags, options)
	} else {
		cfg, err = config.Load(file, a.Streams.In, flags, options)
	}
	if err != nil {
		return nil, err
	}
	for _, note := range cfg.Notes {
		a.Reporter().Note("%s", note)
	}
	return cfg, nil
}
