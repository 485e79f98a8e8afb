package download

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
)

type timing struct {
	stall    time.Duration // a request fails after this long without data
	backoff  time.Duration // initial delay, doubled on each retry
	maxPause time.Duration // caps Retry-After
	timeout  time.Duration // maximum time without progress, including retries
}

var defaultTiming = timing{stall: 15 * time.Second, backoff: 500 * time.Millisecond, maxPause: 15 * time.Second, timeout: 50 * time.Second}

// maxRetries limits consecutive retries that make no progress.
const maxRetries = 5

// transient is a failure that a retry may fix.
type transient struct {
	error
	status int           // the HTTP status, if there was a response
	after  time.Duration // from Retry-After
}

func (e *transient) Unwrap() error { return e.error }

func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseInt(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	return 0
}

// source is a location to download from.
type source struct {
	name      string // for messages
	get       func(ctx context.Context, offset int64) (*http.Response, error)
	noRetries bool // set if there is another source to fall back to
	dockerHub bool
}

// retry calls attempt() until it succeeds, fails permanently or stops making progress. An attempt
// that gets further than all earlier ones should call advanced(), which resets the retry count.
func (c *Client) retry(ctx context.Context, from source, attempt func(advanced func()) error) error {
	since, retries := time.Now(), 0
	err := wait.Backoff{}.Retry(ctx, func() error {
		err := attempt(func() { since, retries = time.Now(), 0 })
		t, ok := errors.AsType[*transient](err)
		if !ok || retries == maxRetries || from.noRetries {
			return wait.Permanent(err)
		}
		pause := min(max(c.timing.backoff<<retries, t.after), c.timing.maxPause)
		if time.Since(since)+pause+c.timing.stall > c.timing.timeout {
			return wait.Permanent(err)
		}
		retries++
		return wait.After(pause)
	})

	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if failed, ok := errors.AsType[*ConnectError](err); ok {
		return c.describeConnect(ctx, from, failed)
	}
	return from.describe(err)
}

// describeConnect returns the error for a server that the transport gave up connecting to.
func (c *Client) describeConnect(ctx context.Context, from source, failed *ConnectError) error {
	if !from.noRetries && c.isOffline(ctx, failed) {
		return &NetworkError{What: from.name, Err: unavailable{error: failed, kind: ErrOffline}}
	}
	hint := "try again; if the host needs a proxy, set HTTPS_PROXY"
	if failed.untrusted() {
		hint = "if a proxy inspects TLS connections, add its CA to the host's trusted certificates"
	}
	return failure.With(&NetworkError{What: from.name, Err: failed}, failure.Hint("%s", hint))
}

// describe turns the error of the last attempt into one line with a hint.
func (s source) describe(err error) error {
	var (
		t        *transient
		missing  unavailable
		registry *transport.Error
		request  *url.Error
	)
	switch {
	case errors.As(err, new(*ChecksumError)):
		return failure.With(err, failure.Hint("try again; if the error persists, check your proxy or mirror"))
	case errors.As(err, &t):
		err = t.error
		if t.status == http.StatusTooManyRequests && s.dockerHub {
			return failure.With(&NetworkError{What: s.name, Err: err}, failure.Hint("run `docker login` to raise Docker Hub's rate limit"))
		}
	case errors.As(err, &missing):
		err = missing
	case errors.As(err, new(*fs.PathError)):
		return err
	case errors.As(err, &registry):
		err = statusError(registry.StatusCode)
	case errors.As(err, &request): // omit the URL from the message, because it may contain a signature
		err = request.Err
	case errors.As(err, new(StatusError)):
	default: // keep only the first line, because later lines may contain a token
		line, _, _ := strings.Cut(err.Error(), "\n")
		err = errors.New(line)
	}
	err = &NetworkError{What: s.name, Err: err}
	if errors.Is(err, ErrUnavailable) {
		return err
	}
	return failure.With(err, failure.Hint(`try again, or set %s to the URL of a mirror, or to "off" to compile from source`, UpstreamVariable))
}
