package upstreamtest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// addMirrors serves Debian packages from the host's apt mirrors. It also serves Go modules from the
// host's module cache.
func (b *filler) addMirrors(ctx context.Context) error {
	mirrors, err := debianMirrors(ctx)
	if err != nil {
		return err
	}
	for archive, mirror := range mirrors {
		b.server.Handle("deb.debian.org/"+archive, b.debian(mirror))
	}
	modules, err := exec.CommandContext(ctx, "go", "env", "GOMODCACHE").Output()
	if err != nil {
		return fmt.Errorf("finding Go's module cache: %w", err)
	}
	b.server.Handle("proxy.golang.org", http.FileServer(http.Dir(filepath.Join(strings.TrimSpace(string(modules)), "cache", "download"))))
	return nil
}

// debianMirrors returns the mirror URLs for the "debian" and "debian-security" apt repositories.
func debianMirrors(ctx context.Context) (map[string]string, error) {
	sources, err := nodeimage.Env{}.Mirrors(ctx, "stable")
	mirrors := map[string]string{}
	for archive, suite := range map[string]string{"debian": "stable", "debian-security": "stable-security"} {
		mirrors[archive] = "http://deb.debian.org/" + archive
		for _, line := range sources {
			fields := strings.Fields(line)
			if i := slices.Index(fields, suite); i > 0 {
				mirrors[archive] = strings.TrimSuffix(fields[i-1], "/")
			}
		}
	}
	return mirrors, err
}

// debian returns a handler that proxies requests to a mirror.
func (b *filler) debian(mirror string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch err := b.serveDebian(w, r, mirror+r.URL.EscapedPath()); {
		case errors.Is(err, download.ErrNotFound):
			http.NotFound(w, r)
		case err != nil && r.Context().Err() == nil:
			fmt.Fprintln(b.log, err)
			w.WriteHeader(http.StatusBadGateway)
		}
	}
}

func (b *filler) serveDebian(w http.ResponseWriter, r *http.Request, url string) (err error) {
	const name = "file"
	fetch := func(dir string) error {
		return new(download.Client).File(r.Context(), url, "", filepath.Join(dir, name), nil)
	}
	var dir string
	if strings.HasPrefix(r.URL.Path, "/pool/") || strings.Contains(r.URL.Path, "/by-hash/") { // these files are immutable
		dir, err = b.cache.Get(r.Context(), cache.OutputName("testbed-mirror", r.URL.Path), fetch)
	} else if dir, err = b.tempDir(); err == nil {
		defer os.RemoveAll(dir)
		err = fetch(dir)
	}
	if err == nil {
		testbed.ServeFile(w, r, filepath.Join(dir, name))
	}
	return err
}
