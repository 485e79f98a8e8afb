package apicall

import (
	"errors"
	"net/http"

	"github.com/kluster-project/kluster/internal/base/trace"
)

// TracedTransport returns a transport that traces each request whose context has a trace recorder.
func TracedTransport(next http.RoundTripper) http.RoundTripper { return transport{next} }

type transport struct{ next http.RoundTripper }

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if trace.FromContext(req.Context()) == nil {
		return t.next.RoundTrip(req)
	}
	span := trace.Start(req.Context(), trace.Detail, "requests", req.Method+" "+req.URL.Path)
	resp, err := t.next.RoundTrip(req)
	if err == nil && resp.StatusCode >= http.StatusBadRequest {
		span.EndWith(errors.New(resp.Status))
		return resp, nil
	}
	span.EndWith(err)
	return resp, err
}
