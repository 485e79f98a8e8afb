package doctor

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// userinfo matches the "//user:password@" part of each URL in a list. The URLs must be valid.
var userinfo = regexp.MustCompile(`//[^/]*@`)

// downloadSettings reports where downloads come from, without contacting any server.
func (e *examination) downloadSettings(context.Context) finding {
	if err := e.downloadsErr; err != nil {
		return finding{Fail, err.Error(), cmp.Or(strings.Join(failure.Hints(err), "; "), "correct or unset the variable")}
	}
	if reason := e.downloads.Disabled(); reason != "" {
		return ok("disabled: %s", reason)
	}
	if mirrors := e.getenv(download.UpstreamVariable); mirrors != "" {
		return ok("from mirrors: %s", userinfo.ReplaceAllString(mirrors, "//"))
	}
	return ok("from upstream servers")
}

// proxy reports the proxy environment variables that downloads use, with credentials removed.
func (e *examination) proxy(context.Context) finding {
	var set []string
	for _, name := range []string{"HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY"} {
		value := cmp.Or(e.getenv(name), e.getenv(strings.ToLower(name)))
		if value != "" {
			set = append(set, name+"="+value[strings.LastIndex(value, "@")+1:])
		}
	}
	return ok("%s", cmp.Or(strings.Join(set, " "), "none"))
}

// upstreamHosts connects to the hosts that the first create downloads from.
func (e *examination) upstreamHosts(ctx context.Context) finding {
	if e.host.Reach == nil || e.downloadsErr != nil || e.downloads.Disabled() != "" {
		return ok("not contacted")
	}
	hosts := slices.Concat(download.Hosts, []string{"deb.debian.org", download.ModuleProxy})
	if registry, _, found := strings.Cut(e.host.Images, "/"); found && e.getenv(download.UpstreamVariable) == "" {
		hosts = append(hosts, registry)
	}
	var unreachable []string
	var cause error
	for i, err := range e.host.Reach(e.downloads, ctx, hosts) {
		if err != nil {
			unreachable = append(unreachable, hosts[i])
			cause = err
		}
	}
	if cause == nil {
		return ok("all %d answer", len(hosts))
	}
	advice := fmt.Sprintf("%v; allow these hosts, or set HTTPS_PROXY or %s", cause, download.UpstreamVariable)
	return finding{Warn, "no answer from " + strings.Join(unreachable, ", "), advice}
}

// buildsFromSource reports whether node images must be built from source. That is the case if
// upstream downloads are disabled but the Go module proxy and apt mirrors are allowed.
func (e *examination) buildsFromSource() bool {
	return !e.downloads.Offline && e.downloads.Disabled() != ""
}

func (e *examination) getenv(name string) string {
	value, _ := e.host.LookupEnv(name)
	return strings.TrimSpace(value)
}
