package apicall

import (
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// transient matches the errors that occur while the API is starting. For example, etcd may have no
// quorum yet, or the load balancer may be failing over from a restarting API server.
var transient = []func(error) bool{
	utilnet.IsConnectionRefused, utilnet.IsConnectionReset, utilnet.IsProbableEOF, isCutShort, utilnet.IsTimeout,
	utilnet.IsHTTP2ConnectionLost,
	apierrors.IsConflict, apierrors.IsInternalError, apierrors.IsServerTimeout, apierrors.IsServiceUnavailable,
	apierrors.IsTimeout, apierrors.IsTooManyRequests,
}

// isCutShort reports whether the connection closed in the middle of a response. This happens with
// the nginx load balancer, which drops all connections when one API server dies.
func isCutShort(err error) bool { return errors.Is(err, io.ErrUnexpectedEOF) }

// Permanent filters out transient errors. It returns nil if a retry may succeed, and err otherwise.
func Permanent(err error) error {
	for _, is := range transient {
		if is(err) {
			return nil
		}
	}
	return err
}
