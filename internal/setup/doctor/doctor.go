// Package doctor checks whether the host can run clusters and suggests a fix for each problem. It
// changes nothing.
package doctor

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"os/exec"
	"strings"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// Level is the severity of a check's result.
type Level string

// Levels. Warn means that clusters work but may run into problems. Fail means that no cluster can
// be created. Skipped means that the check cannot be made from this host.
const (
	OK      Level = "ok"
	Skipped Level = "skipped"
	Warn    Level = "warn"
	Fail    Level = "fail"
)

// Check is the result of one check.
type Check struct {
	Name  string `json:"name"`
	Level Level  `json:"level"`
	// Value summarizes the result in a few words.
	Value string `json:"value"`
	// Advice suggests a fix. It is empty if the check passed.
	Advice string `json:"advice,omitempty"`
}

// Host holds the dependencies of the checks, so that tests can replace them.
type Host struct {
	// Connect connects to the container engine.
	Connect func(ctx context.Context) (provider.Provider, error)
	// Root is the root filesystem, for reading proc/sys.
	Root fs.FS
	// LookPath finds an executable in PATH.
	LookPath func(name string) (string, error)
	// LookupEnv looks up the environment variables that configure downloads.
	LookupEnv func(name string) (string, bool)
	// Reach connects to hosts as (*download.Client).Reach does. If it is nil, no host is contacted.
	Reach func(c *download.Client, ctx context.Context, hosts []string) []error
	// Images is the repository of published node images, or "".
	Images string
	// Toolchain returns the Go toolchain that a node image build would use.
	Toolchain func(ctx context.Context, offline bool) (build.Toolchain, error)
	// Carries reports whether kluster embeds prebuilt binaries, such as kluster-node, for arch.
	Carries func(arch string) bool
	// FreeSubnets returns some of the subnets available to a new cluster, given the container
	// engine's address pools and the subnets in use.
	FreeSubnets func(pools, taken []netip.Prefix) ([]netip.Prefix, error)
	// NonRoot is true if the user is not root.
	NonRoot bool
}

// ThisHost returns the Host that kluster is running on. The arguments set its Connect and
// FreeSubnets fields.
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
		NonRoot:     os.Geteuid() != 0,
	}
}

// checks lists all checks in display order. Those with needsEngine set are skipped if the container
// engine is unreachable.
var checks = []struct {
	name        string
	needsEngine bool
	run         func(e *examination, ctx context.Context) finding
}{
	{"engine", false, (*examination).connection},
	{"engine location", true, (*examination).location},
	{"capabilities", true, (*examination).capabilities},
	{"cgroups", true, (*examination).cgroups},
	{"storage driver", true, (*examination).storage},
	{"disk", true, (*examination).disk},
	{"memory", true, (*examination).memory},
	{"cpus", true, (*examination).cpus},
	{"clock", true, (*examination).clock},
	{"inotify instances", true, inotify(nodespec.InotifyInstances)},
	{"inotify watches", true, inotify(nodespec.InotifyWatches)},
	{"subnets", true, (*examination).subnets},
	{"local registry", true, (*examination).localRegistry},
	{"downloads", false, (*examination).downloadSettings},
	{"proxy", false, (*examination).proxy},
	{"upstream hosts", false, (*examination).upstreamHosts},
	{"go toolchain", false, (*examination).goToolchain},
	{"mmdebstrap", false, (*examination).mmdebstrap},
}

// examination is the state shared by the checks of one run.
type examination struct {
	host   Host
	engine provider.Provider
	info   provider.Host
	err    error // error from querying the container engine

	downloads    *download.Client
	downloadsErr error // error from parsing the download settings
}

// finding is the result of a check. It has the fields of Check, except for the name.
type finding struct {
	level         Level
	value, advice string
}

func (f finding) named(name string) Check {
	return Check{Name: name, Level: f.level, Value: f.value, Advice: f.advice}
}

func checkOf(f provider.Finding) Check {
	level := OK
	if f.Fatal {
		level = Fail
	} else if f.Advice != "" {
		level = Warn
	} else if strings.HasPrefix(f.Found, notChecked) {
		level = Skipped
	}
	return finding{level, encode.FirstLine(f.Found), f.Advice}.named(f.Name)
}

func ok(format string, args ...any) finding { return finding{OK, fmt.Sprintf(format, args...), ""} }

const notChecked = "not checked: "

func skipped(why string) finding { return finding{Skipped, notChecked + why, ""} }

// unknown is the result of a check that cannot run because the container engine is unreachable. The
// "engine" check reports the connection failure itself.
var unknown = finding{Warn, "unknown", "fix the connection to the container engine first"}

// Examine runs every check. It returns an error only if ctx is canceled; other errors are reported
// as check results.
func Examine(ctx context.Context, host Host) ([]Check, error) {
	e := examine(ctx, host)
	found := make([]Check, 0, len(checks))
	for _, c := range checks {
		if err := context.Cause(ctx); err != nil {
			return nil, fmt.Errorf("checking the host: %w", err)
		}
		f := unknown
		if e.err == nil || !c.needsEngine {
			f = c.run(e, ctx)
		}
		found = append(found, f.named(c.name))
	}
	if e.err == nil && e.engine.Abilities().Examine != nil {
		found = append(found, xslices.Map(e.engine.Abilities().Examine(ctx, e.info), checkOf)...)
	}
	return found, nil
}

func examine(ctx context.Context, host Host) *examination {
	e := &examination{host: host}
	if e.downloads, e.downloadsErr = download.FromEnv(host.LookupEnv); e.downloadsErr != nil {
		e.downloads = &download.Client{}
	}
	e.engine, e.err = host.Connect(ctx)
	if e.err == nil {
		e.info, e.err = e.engine.Host(ctx)
	}
	e.downloads.Proxies = func(context.Context) []map[string]string { return e.info.Proxies() }
	return e
}
