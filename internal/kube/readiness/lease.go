package readiness

import (
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/utils/ptr"
)

// LeaseDuration returns for how long a renewal holds a Lease.
func LeaseDuration(lease *coordinationv1.Lease) time.Duration {
	return time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second
}

// RenewedSince reports whether a Lease's holder has renewed it after the given time.
func RenewedSince(lease *coordinationv1.Lease, since time.Time) bool {
	return lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(since)
}

// IsHeld reports whether a Lease has a holder, and had not expired at the given time.
func IsHeld(lease *coordinationv1.Lease, at time.Time) bool {
	return ptr.Deref(lease.Spec.HolderIdentity, "") != "" && RenewedSince(lease, at.Add(-LeaseDuration(lease)))
}
