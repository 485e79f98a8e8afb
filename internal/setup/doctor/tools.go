package doctor

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/node-image/build"
)

// The checks in this file warn about a missing build tool only if creating a cluster needs it. They
// never fail, because existing node images work without build tools.

const upstreamOff = "KLUSTER_UPSTREAM=off builds node images from source"

func (e *examination) goToolchain(ctx context.Context) finding {
	t, err := e.host.Toolchain(ctx, e.downloads.Offline)
	installed := strings.TrimPrefix(t.Installed, "go")
	switch {
	case err == nil && t.Selected == t.Installed:
		return ok("%s", installed)
	case err == nil:
		return ok("%s; builds that need a newer Go download %s", installed, t.Selected)
	}
	problem := encode.FirstLine(err.Error())
	if unusable, is := errors.AsType[*build.ToolchainError](err); is {
		problem = encode.FirstLine(unusable.Reason)
	}
	const install = ": install the latest Go (https://go.dev/dl)"
	switch {
	case e.buildsFromSource():
		return finding{Warn, problem, upstreamOff + install}
	case !e.host.Carries(cmp.Or(e.info.Arch, runtime.GOARCH)):
		return finding{Warn, problem, "this build of kluster must compile its node agent from source" + install + ", or use a kluster release"}
	}
	return optional(problem)
}

func (e *examination) mmdebstrap(context.Context) finding {
	path, err := e.host.LookPath("mmdebstrap")
	problem, pkg := "not found", "mmdebstrap"
	if err == nil {
		if _, err := e.host.LookPath("newuidmap"); err == nil || !e.host.NonRoot {
			return ok("%s", path)
		}
		problem, pkg = "cannot run without root", "uidmap"
	}
	if e.buildsFromSource() {
		return finding{Warn, problem, upstreamOff + ": install the package " + pkg + " (Debian or Ubuntu)"}
	}
	return optional(problem)
}

func optional(problem string) finding { return ok("%s (only needed to build from source)", problem) }
