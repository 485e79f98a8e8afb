// Package doctor looks at the host and says, item by item, whether clusters can
// run on it and what to do where they cannot. It changes nothing, but for
// RaiseInotify, which only ever raises a limit.
package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"

	"github.com/kluster-project/kluster/internal/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// Level is how bad a finding is.
type Level string

// The levels. Warn is something that works but will be missed sooner or later;
// Fail is something without which no cluster can be made.
const (
	OK   Level = "ok"
	Warn Level = "warn"
	Fail Level = "fail"
)

// Check is what was found of one item.
type Check struct {
	Name  string `json:"name"`
	Level Level  `json:"level"`
	// Value is what was found, in a few words.
	Value string `json:"value"`
	// Advice is what to do; empty when all is well.
	Advice string `json:"advice,omitempty"`
}

// Host is what the checks look at. Tests replace its parts.
type Host struct {
	// Connect reaches the engine.
	Connect func(ctx context.Context) (provider.Provider, error)
	// Root is the root of the file system, for proc/sys and proc/meminfo.
	Root fs.FS
	// LookPath finds programs.
	LookPath func(name string) (string, error)
	// LookupEnv reads the download settings.
	LookupEnv func(name string) (string, bool)
	// Toolchain selects the Go toolchain as a build does.
	Toolchain func(ctx context.Context, offline bool) (build.Toolchain, error)
	// Carries reports whether this kluster includes its in-node binaries for an architecture.
	Carries func(arch string) bool
	// FreeSubnets gives the subnets that a new cluster could use, some of them,
	// given the engine's address pools and the subnets of its networks.
	FreeSubnets func(pools, taken []netip.Prefix) ([]netip.Prefix, error)
	// Ordinary: the user is not root.
	Ordinary bool
}

// ThisHost is the machine kluster runs on. connect reaches its engine and free
// finds subnets for new clusters.
func ThisHost(connect func(context.Context) (provider.Provider, error), free func(pools, taken []netip.Prefix) ([]netip.Prefix, error)) Host {
	return Host{
		Connect:   connect,
		Root:      os.DirFS("/"),
		LookPath:  exec.LookPath,
		LookupEnv: os.LookupEnv,
		Toolchain: func(ctx context.Context, offline bool) (build.Toolchain, error) {
			return build.CheckToolchain(ctx, nodeimage.Env{}, offline)
		},
		Carries:     build.Carries,
		FreeSubnets: free,
		Ordinary:    os.Geteuid() != 0,
	}
}

// checks are all items, in the order they are shown. Those of the engine cannot be told
// without one.
var checks = []struct {
	name     string
	ofEngine bool
	look     func(e *examination, ctx context.Context) finding
}{
	{"engine", false, (*examination).reach},
	{"engine location", true, (*examination).location},
	{"capabilities", true, (*examination).capabilities},
	{"cgroups", true, (*examination).cgroups},
	{"storage driver", true, (*examination).storage},
	{"disk", true, (*examination).disk},
	{"memory", true, (*examination).memory},
	{"cpus", true, (*examination).cpus},
	{"inotify instances", true, instances.look},
	{"inotify watches", true, watches.look},
	{"subnets", true, (*examination).subnets},
	{"downloads", false, (*examination).downloadSettings},
	{"proxy", false, (*examination).proxy},
	{"go toolchain", false, (*examination).goToolchain},
	{"mmdebstrap", false, (*examination).mmdebstrap},
}

// examination is one run over a host: what all checks share.
type examination struct {
	host   Host
	engine provider.Provider
	info   provider.Host
	err    error // why the engine could not be asked

	downloads    *download.Client
	downloadsErr error // why the download settings are invalid
}

// finding is a Check without its name.
type finding struct {
	level         Level
	value, advice string
}

func (f finding) named(name string) Check {
	return Check{Name: name, Level: f.level, Value: f.value, Advice: f.advice}
}

func ok(format string, args ...any) finding { return finding{OK, fmt.Sprintf(format, args...), ""} }

// unknown is for what cannot be told without an engine, which is a failed check
// of its own.
var unknown = finding{Warn, "not known", "make the engine reachable first"}

// Examine runs every check. Only the context's end stops it early; what cannot
// be found out is a finding too.
func Examine(ctx context.Context, host Host) ([]Check, error) {
	e := examine(ctx, host)
	found := make([]Check, 0, len(checks))
	for _, c := range checks {
		if err := context.Cause(ctx); err != nil {
			return nil, fmt.Errorf("examining the host: %w", err)
		}
		f := unknown
		if e.err == nil || !c.ofEngine {
			f = c.look(e, ctx)
		}
		found = append(found, f.named(c.name))
	}
	return found, nil
}

func examine(ctx context.Context, host Host) *examination {
	e := &examination{host: host}
	if e.downloads, e.downloadsErr = download.FromEnv(host.LookupEnv); e.downloadsErr != nil {
		e.downloads = &download.Client{}
	}
	if e.engine, e.err = host.Connect(ctx); e.err == nil {
		e.info, e.err = e.engine.Host(ctx)
	}
	return e
}
