package logdump

import (
	"context"
	"fmt"
	"regexp"
	"time"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const attempts = 3

// retry calls do with a timeout, and again after an error that a busy host explains. It starts no
// attempt that ctx would cut short.
func retry(ctx context.Context, timeout time.Duration, do func(context.Context) error) error {
	return wait.Backoff{Tries: attempts, First: 250 * time.Millisecond}.Retry(ctx, func() error {
		err := within(ctx, timeout, do)
		deadline, hasDeadline := ctx.Deadline()
		isLast := hasDeadline && time.Until(deadline) < timeout
		if err == nil || isLast || !isTransient(err) {
			return wait.Permanent(err)
		}
		return err
	})
}

// timeoutText matches the timeouts of within, net/http, etcd and crictl.
var timeoutText = regexp.MustCompile(`(?i)timed out|timeout|deadline ?exceeded`)

// isTransient excludes a refused connection, because an export does not wait for a server to start.
func isTransient(err error) bool {
	return apicall.Permanent(err) == nil && !utilnet.IsConnectionRefused(err) || timeoutText.MatchString(err.Error())
}

// within calls do with a context that expires after a timeout.
func within(ctx context.Context, timeout time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
	defer cancel()
	err := do(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
