package doctor

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// inotify returns the check of an inotify limit.
func inotify(l nodespec.InotifyLimit) func(*examination, context.Context) finding {
	return func(e *examination, _ context.Context) finding {
		if !e.info.SharesKernel {
			return skipped("the container engine does not share the host's kernel")
		}
		advice := fmt.Sprintf("run `sysctl -w %s`", l.Setting())
		switch n, err := l.Read(e.host.Root); {
		case err != nil:
			return finding{Warn, encode.FirstLine(err.Error()), advice}
		case n >= l.Minimum:
			return ok("%d", n)
		case e.info.Rootless:
			return finding{Warn, fmt.Sprint(n), advice}
		default:
			return ok("%d; the first node raises it to %d", n, l.Recommended)
		}
	}
}
