package testbed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
)

var registryPath = regexp.MustCompile(`^/v2/(.+)/(manifests|blobs)/([^/]+)$`)

// serveRegistry implements the pull half of the OCI distribution API.
func (s *Server) serveRegistry(w http.ResponseWriter, r *http.Request) {
	match := registryPath.FindStringSubmatch(r.URL.Path)
	if match == nil {
		challenge(w, r, "")
		return
	}
	repo, kind, id := match[1], match[2], match[3]
	if scope := "repository:" + repo + ":pull"; r.Header.Get("Authorization") != "Bearer "+s.token(scope) {
		challenge(w, r, fmt.Sprintf(",scope=%q", scope))
		return
	}
	if kind == "manifests" && strings.HasPrefix(repo, "docker.io/") && !s.takePull() {
		registryError(w, http.StatusTooManyRequests, "TOOMANYREQUESTS")
		return
	}
	repo = strings.Replace(repo, "mirror.gcr.io/", "docker.io/", 1) // a cache of Docker Hub
	if _, err := os.Stat(s.path("tags", repo)); err != nil {
		registryError(w, http.StatusNotFound, "NAME_UNKNOWN")
		return
	}
	if kind == "blobs" {
		// Like public registries, redirect to a storage service with a signed URL.
		http.Redirect(w, r, s.Storage+"/storage/"+repo+"/blobs/"+id+"?signature="+s.token(id), http.StatusTemporaryRedirect)
		return
	}
	if tagged, err := os.ReadFile(s.path("tags", repo, "_"+id)); err == nil {
		id = string(tagged)
	}
	s.serveManifest(w, r, id)
}

// LimitPulls makes Docker Hub answer 429 after it has served n more manifests.
func (s *Server) LimitPulls(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulls = &n
}

func (s *Server) takePull() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.pulls == nil {
		return true
	}
	*s.pulls--
	return *s.pulls >= 0
}

func (s *Server) serveManifest(w http.ResponseWriter, r *http.Request, id string) {
	manifest := struct{ MediaType types.MediaType }{types.OCIManifestSchema1}
	data, err := os.ReadFile(s.blob(id))
	if err != nil || json.Unmarshal(data, &manifest) != nil ||
		!strings.Contains(strings.Join(r.Header.Values("Accept"), ","), string(manifest.MediaType)) {
		registryError(w, http.StatusNotFound, "MANIFEST_UNKNOWN")
		return
	}
	w.Header().Set("Content-Type", string(manifest.MediaType))
	w.Header().Set("Docker-Content-Digest", id)
	ServeFile(w, r, s.blob(id))
}

func (s *Server) serveStorage(w http.ResponseWriter, r *http.Request) {
	id := path.Base(r.URL.Path)
	// Like S3, reject a signed URL if the request also carries other credentials.
	if r.URL.Query().Get("signature") != s.token(id) || s.Storage != "" && r.Header.Get("Authorization") != "" {
		http.Error(w, "invalid signature", http.StatusBadRequest)
		return
	}
	ServeFile(w, r, s.blob(id))
}

func (s *Server) serveToken(w http.ResponseWriter, r *http.Request) {
	if username, password, _ := r.BasicAuth(); username != s.Username || password != s.Password {
		registryError(w, http.StatusUnauthorized, "UNAUTHORIZED")
		return
	}
	fmt.Fprintf(w, `{"token":%q}`, s.token(r.URL.Query().Get("scope")))
}

func (s *Server) blob(id string) string { return s.path("blobs", strings.TrimPrefix(id, "sha256:")) }

func (s *Server) token(scope string) string { return digest.FromString(s.secret + scope).Encoded() }

func challenge(w http.ResponseWriter, r *http.Request, scope string) {
	scheme := "http"
	if r.TLS != nil {
		scheme = "https"
	}
	w.Header().Set("WWW-Authenticate", fmt.Sprintf(`Bearer realm="%s://%s/token",service="testbed"%s`, scheme, r.Host, scope))
	registryError(w, http.StatusUnauthorized, "UNAUTHORIZED")
}

func registryError(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errors":[{"code":%q}]}`, code)
}
