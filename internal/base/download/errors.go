package download

import (
	"errors"
	"fmt"
)

var (
	// ErrUnavailable means that an artifact cannot be downloaded, so the caller may compile it
	// instead. The possible causes are disabled downloads, a failed connection, denied access and a
	// missing artifact.
	ErrUnavailable = errors.New("not available from upstream")
	// ErrNotFound means that the server returned HTTP 404 or 410. Such errors also match
	// ErrUnavailable.
	ErrNotFound = errors.New("not found upstream")
)

// unavailable makes an error match ErrUnavailable without changing its message.
type unavailable struct {
	error
	notFound bool
}

func (e unavailable) Unwrap() error { return e.error }

func (e unavailable) Is(target error) bool {
	return target == ErrUnavailable || e.notFound && target == ErrNotFound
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
