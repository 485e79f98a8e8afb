package docker

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/client"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// engineError is an engine's error in its own words, with the provider's error
// it amounts to (nil if none).
type engineError struct {
	kind  error
	words string
	hint  string // what to do about it; "" if that is not known
	err   error
}

func (e *engineError) Error() string {
	if e.kind == nil {
		return e.words
	}
	return e.kind.Error() + ": " + e.words
}

// Hint says what to do about it.
func (e *engineError) Hint() string { return e.hint }

func (e *engineError) Unwrap() []error {
	if e.kind == nil {
		return []error{e.err}
	}
	return []error{e.kind, e.err}
}

// phrases tell errors apart that engines report with the same status code.
// Case counts: an address taken inside a network is "Address already in use".
var phrases = []struct {
	words *regexp.Regexp
	kind  error
}{
	{regexp.MustCompile("Pool overlaps with other one|networks have overlapping"), provider.ErrSubnetTaken},
	{regexp.MustCompile("is already in use by container|(network|endpoint) with name .* already exists"), provider.ErrNameTaken},
	{regexp.MustCompile("port is already allocated|address already in use"), provider.ErrPortTaken},
	{regexp.MustCompile("no space left on device|disk quota exceeded"), provider.ErrNoSpace},
}

// explain turns an engine's error into the provider's, keeping its words.
func explain(err error) error {
	switch {
	case err == nil:
		return nil
	case isCanceled(err):
		return err
	case client.IsErrConnectionFailed(err):
		return unreachable(err)
	}
	words := strings.TrimPrefix(err.Error(), "Error response from daemon: ")
	return &engineError{kind: kindOf(err, words), words: words, err: err}
}

// isCanceled reports whether a request ended with its context. net/http returns the context's cause.
func isCanceled(err error) bool {
	return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, failure.ErrInterrupted)
}

// about says of an error what was being done with which node; nil stays nil.
func (p *Provider) about(ctx context.Context, id, doing string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s node %q: %w", doing, p.nodeName(ctx, id), err)
}

// kindOf finds the provider's error for an engine's, or nil.
func kindOf(err error, words string) error {
	for _, p := range phrases {
		if p.words.MatchString(words) {
			return p.kind
		}
	}
	if errdefs.IsNotFound(err) {
		return provider.ErrNotFound
	}
	return nil
}

// Hints for an engine that does not answer.
const (
	hintStart = "install a Docker engine (on Debian: apt-get install docker.io), start it (systemctl start docker), or choose another with DOCKER_HOST"
	hintGroup = "you may not use the engine: add yourself to group docker (sudo usermod -aG docker $USER) and log in again"
)

// unreachable explains why there was no answer.
func unreachable(err error) error {
	if isCanceled(err) {
		return err
	}
	hint := hintStart
	if strings.Contains(err.Error(), "permission denied") {
		hint = hintGroup
	}
	return &engineError{kind: provider.ErrUnavailable, words: err.Error(), hint: hint, err: err}
}
