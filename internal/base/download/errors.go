package download

import (
	"errors"
	"fmt"
)

var (
	// ErrUnavailable means that trying again is unlikely to help: the server does not have the
	// artifact or denies access, or the error is ErrOffline.
	ErrUnavailable = errors.New("not available from upstream")
	// ErrOffline means that downloads are disabled or that no upstream host answers. Only then may
	// the caller compile an artifact that the user expects to be downloaded.
	ErrOffline = errors.New("upstream is unreachable")
	// ErrNotFound means that the server returned HTTP 404 or 410. Such errors also match
	// ErrUnavailable.
	ErrNotFound = errors.New("not found upstream")
	// ErrForbidden means that the server returned HTTP 403. Such errors also match ErrUnavailable.
	ErrForbidden = errors.New("forbidden upstream")
)

// unavailable makes an error match ErrUnavailable without changing its message.
type unavailable struct {
	error
	kind error // ErrOffline, ErrNotFound, ErrForbidden or nil
}

func (e unavailable) Unwrap() error { return e.error }

func (e unavailable) Is(target error) bool {
	return target == ErrUnavailable || target == e.kind
}

// NetworkError is a failed request to a server.
type NetworkError struct {
	What string
	Err  error
}

func (e *NetworkError) Error() string {
	if status, ok := errors.AsType[StatusError](e.Err); ok {
		return fmt.Sprintf("cannot download from %s: the server returned %s", e.What, status)
	}
	return fmt.Sprintf("cannot download from %s: %v", e.What, e.Err)
}

func (e *NetworkError) Unwrap() error { return e.Err }

// StatusError is an unexpected HTTP status, such as "404 Not Found".
type StatusError string

func (e StatusError) Error() string { return string(e) }

// ChecksumError reports content that does not match its checksum or signature.
type ChecksumError struct {
	What string
	Err  error
}

func (e *ChecksumError) Error() string {
	return fmt.Sprintf("%s failed verification and was not used: %v", e.What, e.Err)
}

func (e *ChecksumError) Unwrap() error { return e.Err }
