package doctor

import (
	"cmp"
	"context"
	"regexp"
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

// buildsFromSource reports whether node images must be built from source. That is the case if
// upstream downloads are disabled but the Go module proxy and apt mirrors are allowed.
func (e *examination) buildsFromSource() bool {
	return !e.downloads.Offline && e.downloads.Disabled() != ""
}

func (e *examination) getenv(name string) string {
	value, _ := e.host.LookupEnv(name)
	return strings.TrimSpace(value)
}
