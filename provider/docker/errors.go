package docker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"regexp"
	"runtime"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// engineError wraps a Docker error together with the matching provider sentinel error, if there is
// one.
type engineError struct {
	kind    error
	message string
	hint    string // suggested fix; may be empty
	err     error
}

func (e *engineError) Error() string {
	if e.kind == nil {
		return e.message
	}
	return e.kind.Error() + ": " + e.message
}

// Hint returns the suggested fix, if any.
func (e *engineError) Hint() string { return e.hint }

func (e *engineError) Unwrap() []error {
	if e.kind == nil {
		return []error{e.err}
	}
	return []error{e.kind, e.err}
}

// phrases lists message fragments that tell apart Docker errors with the same status code. Matching
// is case-sensitive: "address already in use" means a host port conflict, but "Address already in
// use" means an IP address conflict.
var phrases = []struct {
	message *regexp.Regexp
	kind    error
}{
	{regexp.MustCompile("Pool overlaps with other one|networks have overlapping|subnet .* is already used"), provider.ErrSubnetTaken},
	{regexp.MustCompile("is already in use by (container|[0-9a-f]{64})|network (already exists|is already connected)|(network|endpoint) with name .* already exists"), provider.ErrNameTaken},
	{regexp.MustCompile("port is already allocated|address already in use"), provider.ErrPortTaken},
	// Docker Desktop says this about a port that Windows has reserved.
	{regexp.MustCompile("(?i)ports are not available"), provider.ErrPortTaken},
	{regexp.MustCompile("no space left on device|disk quota exceeded"), provider.ErrNoSpace},
	// Podman answers with status 500 if a container is removed during the request.
	{regexp.MustCompile("no such container$|container has already been removed"), provider.ErrNotFound},
}

// explain maps a Docker error to a provider error, keeping Docker's message.
func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case isCanceled(err):
		return err
	case client.IsErrConnectionFailed(err):
		if silent := unanswered(err); silent != nil {
			return silent
		}
		return unreachable(err)
	}
	message := strings.TrimPrefix(err.Error(), "Error response from daemon: ")
	return &engineError{kind: kindOf(err, message), message: message, err: err}
}

// isCanceled reports whether a request failed because its context was done. In that case, net/http
// returns the context's cause as the error.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, failure.ErrInterrupted)
}

// nodeError wraps err with the operation and the node's name. It returns nil if err is nil.
func (p *Provider) nodeError(ctx context.Context, id, doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s node %q: %w", doing, p.nodeName(ctx, id), err)
}

// kindOf returns the provider sentinel error for a Docker error, or nil.
func kindOf(err error, message string) error {
	for _, p := range phrases {
		if p.message.MatchString(message) {
			return p.kind
		}
	}
	if errdefs.IsNotFound(err) {
		return provider.ErrNotFound
	}
	return nil
}

// Hints for an unreachable daemon.
const (
	hintGroup  = "add your user to the docker group (sudo usermod -aG docker $USER) and log in again"
	hintSilent = "the container engine may be overloaded or restarting; check it with docker info, then try again"
)

// hintStart returns the hint for a daemon that is not running on the given operating system.
func hintStart(goos string) string {
	switch goos {
	case "darwin":
		return "start Docker Desktop (open -a Docker) or Colima (colima start), or point DOCKER_HOST at a running daemon"
	case "windows":
		return "start Docker Desktop, or point DOCKER_HOST at a running daemon"
	}
	return "install Docker (on Debian: apt-get install docker.io), start it (systemctl start docker), or point DOCKER_HOST at a running daemon"
}

// unanswered explains a request that timed out or lost its connection. It returns nil for other
// errors. Docker's client reports both as failed connections.
func unanswered(err error) error {
	request, ok := errors.AsType[*url.Error](err)
	if !ok || errors.As(err, new(*fs.PathError)) { // a named pipe on Windows
		return nil
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return nil
	}
	return &engineError{kind: provider.ErrUnavailable, message: "no response: " + request.Err.Error(), hint: hintSilent, err: err}
}

// unreachable wraps a connection error with ErrUnavailable and a hint.
func unreachable(err error) error {
	if isCanceled(err) {
		return err
	}
	hint := hintStart(runtime.GOOS)
	if strings.Contains(err.Error(), "permission denied") {
		hint = hintGroup
	}
	return &engineError{kind: provider.ErrUnavailable, message: err.Error(), hint: hint, err: err}
}
