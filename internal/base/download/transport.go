package download

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"
)

const maxRedirects = 10

var errTruncated = errors.New("the server closed the connection early")

// guard wraps the transport of every request, including registry token requests. It checks
// redirects and classifies failures for retry.
type guard struct{ c *Client }

func (g guard) RoundTrip(req *http.Request) (*http.Response, error) {
	if err := checkRedirect(req); err != nil {
		return nil, err
	}
	resp, err := g.c.Transport().RoundTrip(req)
	if err != nil {
		return nil, err
	}
	if code := resp.StatusCode; code == http.StatusRequestTimeout || code == http.StatusTooManyRequests || code >= 500 {
		resp.Body.Close()
		return nil, &transient{error: statusError(code), status: code, after: retryAfter(resp.Header.Get("Retry-After"))}
	}
	return resp, nil
}

func checkRedirect(req *http.Request) error {
	if from := req.Response; from != nil && from.Request.URL.Scheme == "https" && req.URL.Scheme != "https" {
		return fmt.Errorf("refusing the redirect from https to %s", display(req.URL))
	}
	return nil
}

// get requests a URL's content, starting at a byte offset, and follows redirects.
func get(ctx context.Context, t http.RoundTripper, url, accept string, offset int64) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	// Disable compression, because checksums and offsets refer to the stored bytes.
	req.Header.Set("Accept-Encoding", "identity")
	req.Header.Set("User-Agent", "kluster")
	if accept != "" {
		req.Header.Set("Accept", accept)
	}
	if offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	client := http.Client{Transport: t, CheckRedirect: func(next *http.Request, via []*http.Request) error {
		if len(via) > maxRedirects {
			return fmt.Errorf("more than %d redirects", maxRedirects)
		}
		next.Header.Del("Referer")
		return nil
	}}
	return client.Do(req)
}

// statusError returns the error for an HTTP status that is not a success.
func statusError(code int) error {
	err := StatusError(fmt.Sprintf("%d %s", code, http.StatusText(code)))
	switch code {
	case http.StatusNotFound, http.StatusGone:
		return unavailable{error: err, kind: ErrNotFound}
	case http.StatusForbidden:
		return unavailable{error: err, kind: ErrForbidden}
	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return unavailable{error: err}
	}
	return err
}

// watchdog cancels a request that receives no data for too long.
type watchdog struct {
	ctx     context.Context
	cancel  context.CancelCauseFunc
	timer   *time.Timer
	limit   time.Duration
	stalled error
}

func watch(ctx context.Context, limit time.Duration) *watchdog {
	w := &watchdog{limit: limit, stalled: fmt.Errorf("no data received for %s", limit)}
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.timer = time.AfterFunc(limit, func() { w.cancel(w.stalled) })
	return w
}

func (w *watchdog) stop() {
	w.timer.Stop()
	w.cancel(nil)
}

// explain replaces a cancellation or EOF error with its underlying reason.
func (w *watchdog) explain(err error) error {
	switch {
	case errors.Is(context.Cause(w.ctx), w.stalled):
		return w.stalled
	case errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.EOF):
		return errTruncated
	}
	return err
}

type watchedBody struct {
	io.ReadCloser
	w *watchdog
}

func (b *watchedBody) Read(p []byte) (int, error) {
	// Only time spent waiting for the server counts, not time spent writing to a slow disk.
	b.w.timer.Reset(b.w.limit)
	n, err := b.ReadCloser.Read(p)
	b.w.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		err = &transient{error: b.w.explain(err)}
	}
	return n, err
}

func (b *watchedBody) Close() error {
	defer b.w.stop()
	return b.ReadCloser.Close()
}
