// Package registry is a minimal read-only registry that serves images to a cluster's nodes over
// plain HTTP. It is needed for a few images that pods pull even if the node already has them.
//
// It serves an OCI layout directory as is. The CNCF Distribution registry, which kluster uses
// elsewhere, would need the images to be pushed or converted first.
package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"
)

// Handler serves the images in an OCI layout directory by repository path and tag, so
// "registry.k8s.io/a/b:1" is served as a/b:1. It reads files on demand, so the directory must not
// be removed.
func Handler(dir string, log *slog.Logger) (http.Handler, error) {
	files, err := readLayout(dir, log)
	if err != nil {
		return nil, fmt.Errorf("reading the images to serve: %w", err)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f, ok := files[r.URL.Path]
		switch {
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			http.Error(w, "this registry is read-only", http.StatusMethodNotAllowed)
		case r.URL.Path == "/v2/" || r.URL.Path == "/v2":
			w.Header().Set("Docker-Distribution-API-Version", "registry/2.0")
		case !ok:
			http.NotFound(w, r)
		default:
			w.Header().Set("Content-Type", f.media)
			w.Header().Set("Docker-Content-Digest", f.digest.String())
			http.ServeFile(w, r, f.path)
		}
	}), nil
}

// Server timeouts. They are short because images are local files and clients are nearby.
const (
	headerTimeout   = 10 * time.Second
	shutdownTimeout = 2 * time.Second
)

// Serve serves requests until ctx is done, then gives active transfers a short grace period. It
// closes the listener.
func Serve(ctx context.Context, listener net.Listener, handler http.Handler) error {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: headerTimeout}
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return fmt.Errorf("serving images: %w", err)
	case <-ctx.Done():
	}
	stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	err := server.Shutdown(stop)
	if errors.Is(err, context.DeadlineExceeded) {
		err = server.Close()
	}
	if ended := <-failed; !errors.Is(ended, http.ErrServerClosed) {
		err = errors.Join(err, ended)
	}
	return err
}
