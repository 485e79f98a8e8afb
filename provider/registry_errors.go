package provider

import (
	"crypto/rand"
	"errors"
	"io"
	"net/http"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// Many registries answer 401 or 403 instead of 404 for a repository that does not exist.

// NotPublished reports whether a registry error means that the image does not exist. A 404 always
// counts. A 401 or 403 counts only for anonymous requests, since credentials could be wrong.
func NotPublished(err error, anonymous bool) bool {
	return registryStatus(err) == http.StatusNotFound || anonymous && denied(err)
}

// NotPushedYet reports whether a registry error means that the image has not been pushed yet. A 404
// always counts. A 401 or 403 counts only if the user is allowed to push to repo.
func NotPushedYet(err error, repo name.Repository, options []remote.Option) bool {
	if !denied(err) {
		return registryStatus(err) == http.StatusNotFound
	}
	// Test push access by starting an upload. remote.CheckPushPermission is unsuitable, because it
	// does not use the caller's options and context.
	probe := uploadProbe{static.NewLayer([]byte(rand.Text()), types.OCILayer)}
	return errors.Is(remote.WriteLayer(repo, probe, options...), errUploadAccepted)
}

// registryStatus returns the HTTP status of a registry error, or 0 for other errors.
func registryStatus(err error) int {
	if answer, ok := errors.AsType[*transport.Error](err); ok {
		return answer.StatusCode
	}
	return 0
}

func denied(err error) bool {
	status := registryStatus(err)
	return status == http.StatusUnauthorized || status == http.StatusForbidden
}

var errUploadAccepted = errors.New("the registry accepted the upload")

// uploadProbe is a dummy layer for testing push access. It aborts before any data is uploaded.
type uploadProbe struct{ v1.Layer }

func (uploadProbe) Compressed() (io.ReadCloser, error) { return nil, errUploadAccepted }
