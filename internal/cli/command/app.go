// Package command holds the code that all kluster commands share: access to clusters, output
// formatting, argument parsing, shell completion and usage errors.
package command

import (
	"context"
	"io"
	"log/slog"
	"os"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/provider"
)

// App holds the state of one kluster invocation.
type App struct {
	Streams        Streams
	Deps           Deps
	Verbose, Quiet bool
	Target         setup.Target
	// Accepts lists the cluster states in which the command may run. Nil allows all states.
	Accepts  []clusterstate.State
	Complete Completions

	ctx           context.Context    //nolint:containedctx // the command's context, used to report interrupts
	labels        kubeversion.Lookup // resolves labels such as "stable"; nil during shell completion
	display       *status.Display
	restoreOutput func() // stops sending interrupt messages to the progress display
	env           *cluster.Env
}

// NewApp returns an App that uses the given streams and dependencies.
func NewApp(streams Streams, deps Deps) *App {
	if deps.LookupEnv == nil {
		deps.LookupEnv = os.LookupEnv
	}
	a := &App{Streams: streams, Deps: deps}
	a.Complete = Completions{app: a}
	a.Deps.Config = func() (clusterconfig.Options, error) {
		options, err := deps.Config()
		options.LookupVersion = a.labels
		options.IsNodeImage = a.isNodeImage
		options.IsEngineOverTCP = a.isEngineOverTCP
		return options, err
	}
	return a
}

// Begin starts the progress display. Call it after the flags are parsed.
func (a *App) Begin(ctx context.Context) {
	level := slog.LevelWarn
	if a.Verbose {
		level = slog.LevelDebug
	}
	a.display = status.New(a.Screen())
	slog.SetDefault(a.display.Logger(level))
	a.ctx = ctx
	a.labels = kubeversion.Upstream(ctx, setup.Proxies(a.Connect))
	a.restoreOutput = a.RedirectMessages(func(text string) { a.display.Note("%s", text) })
}

// Screen returns the options for a progress display. With --quiet, the display prints nothing.
func (a *App) Screen() status.Options {
	if a.Quiet {
		return status.Options{Out: io.Discard}
	}
	_, noColor := a.Deps.LookupEnv("NO_COLOR")
	return status.Options{Out: a.Streams.Err, Terminal: status.Smart(a.Streams.Err, a.Deps.LookupEnv), Width: a.width, Color: !noColor}
}

// RedirectMessages sends interrupt (Ctrl-C) messages to the given function until restore is called.
// With --quiet, it does nothing.
func (a *App) RedirectMessages(say func(string)) (restore func()) {
	if a.Quiet || a.ctx == nil {
		return func() {}
	}
	return sayThrough(a.ctx, say)
}

func (a *App) width() int {
	columns, _ := TerminalSize(a.Streams.Err)
	return columns
}

// Close stops the progress display, so that it does not overwrite later output.
func (a *App) Close() {
	if a.display != nil {
		a.restoreOutput()
		a.display.Close()
	}
}

// Env returns the cluster.Env for this invocation. The first call connects to the provider and
// cleans up anything that killed commands left behind.
func (a *App) Env(ctx context.Context) (*cluster.Env, error) {
	if a.env != nil {
		return a.env, nil
	}
	env, err := a.Reach(ctx)
	if err != nil {
		return nil, err
	}
	a.env = env
	a.sweep(ctx)
	return env, nil
}

// Connect connects to the selected provider.
func (a *App) Connect(ctx context.Context) (provider.Provider, error) {
	return a.Target.Connect(ctx, a.Reporter(), a.Deps.Connect)
}

// InHostCluster reports whether nodes run as pods in another Kubernetes cluster. It does not fail
// on an invalid provider setting, because Connect reports that error.
func (a *App) InHostCluster() bool {
	pods, _ := a.Target.InHostCluster()
	return pods
}

// Reach connects to the provider and returns a new cluster.Env. Unlike App.Env, it neither caches
// the result nor cleans up after killed kluster processes.
func (a *App) Reach(ctx context.Context) (*cluster.Env, error) {
	p, err := a.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return a.Deps.Env(p, a.Reporter())
}

// Reporter returns the progress reporter. During shell completion, it discards all reports.
func (a *App) Reporter() status.Reporter {
	if a.display == nil {
		return status.Discard
	}
	return a.display
}

// sweep cleans up anything that killed commands left behind. It prints errors instead of returning
// them, because the leftovers may be unrelated to this command.
func (a *App) sweep(ctx context.Context) {
	if a.display == nil {
		return // shell completion
	}
	ctx, cancel := context.WithTimeout(ctx, faultspec.OverdueTimeout)
	defer cancel()
	if err := cleanup.Sweep(ctx, a.env); err != nil && ctx.Err() == nil {
		a.Reporter().Note("%v", err)
	}
}

// ResolveVersion resolves a version, minor version or label such as "stable" to a full Kubernetes
// version. It returns "" for an empty request.
func (a *App) ResolveVersion(request string) (string, error) {
	options, err := a.Deps.Config()
	if err != nil || request == "" {
		return "", err
	}
	return kubeversion.Resolve(request, options.KubernetesVersions, a.labels)
}

// LoadConfig builds the cluster configuration from flags and an optional file.
func (a *App) LoadConfig(flags clusterconfig.Flags, file string) (*clusterconfig.Cluster, error) {
	options, err := a.Deps.Config()
	if err != nil {
		return nil, err
	}
	var cfg *clusterconfig.Cluster
	if file == "" {
		cfg, err = clusterconfig.FromFlags(flags, options)
	} else {
		cfg, err = clusterconfig.Load(file, a.Streams.In, flags, options)
	}
	if err != nil {
		return nil, err
	}
	a.printNotes(cfg)
	return cfg, nil
}

func (a *App) printNotes(cfg *clusterconfig.Cluster) {
	for _, note := range cfg.Notes {
		a.Reporter().Note("%s", note)
	}
}

// isEngineOverTCP implements clusterconfig.Options.IsEngineOverTCP. The command reports an unreachable engine later.
func (a *App) isEngineOverTCP() bool {
	if a.ctx == nil {
		return false // shell completion
	}
	p, err := a.Connect(a.ctx)
	if err != nil {
		return false
	}
	access, _ := p.Access(a.ctx)
	return access.IsOverTCP()
}

// isNodeImage implements clusterconfig.Options.IsNodeImage. It works without a container engine, as
// a dry run must.
func (a *App) isNodeImage(ref string) (bool, error) {
	if a.ctx == nil {
		return false, nil // shell completion
	}
	env, err := a.Reach(a.ctx)
	if err == nil {
		return nodeimages.IsNodeImage(a.ctx, env, ref)
	}
	if clusterconfig.IsKindsOwn(ref) {
		return false, nil
	}
	return false, err
}
