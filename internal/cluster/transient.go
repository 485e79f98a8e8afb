package cluster

import (
	"errors"
	"io"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// transient matches the errors of an API that is still starting, for example while the load
// balancer fails over from a restarting server or etcd has no quorum.
var transient = []func(error) bool{
	utilnet.IsConnectionRefused, utilnet.IsConnectionReset, utilnet.IsProbableEOF, isCutShort, utilnet.IsTimeout,
	apierrors.IsConflict, apierrors.IsInternalError, apierrors.IsServerTimeout, apierrors.IsServiceUnavailable,
	apierrors.IsTimeout, apierrors.IsTooManyRequests,
}

// isCutShort reports whether the connection closed in the middle of a response. nginx drops all
// connections when one server dies.
func isCutShort(err error) bool { return errors.Is(err, io.ErrUnexpectedEOF) }

// Permanent returns err, or nil if err is transient and a retry may succeed.
func Permanent(err error) error {
	for _, is := range transient {
		if is(err) {
			return nil
		}
	}
	return err
}
