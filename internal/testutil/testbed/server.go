package testbed

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"sync"
	"sync/atomic"
)

// Server serves a Store, with files under /HOST/PATH and images under /v2/HOST/REPOSITORY. Set its
// fields before the first request.
type Server struct {
	Store
	// URL is the value for KLUSTER_UPSTREAM. Start sets it.
	URL string
	// Username and Password, if set, are the credentials that clients need to get a registry token.
	Username, Password string
	// Storage is the URL of a second listener to which blob requests are redirected.
	Storage string

	mux    *http.ServeMux
	secret string
	served atomic.Int64

	mu       sync.Mutex
	faults   []*Fault
	requests []string
	pulls    *int // the manifests that Docker Hub still serves; nil if unlimited
}

// New returns the handler for a store.
func New(store Store) *Server {
	s := &Server{Store: store, mux: http.NewServeMux(), secret: rand.Text()}
	s.mux.HandleFunc("GET /v2/", s.serveRegistry)
	s.mux.HandleFunc("GET /token", s.serveToken)
	s.mux.HandleFunc("GET /storage/", s.serveStorage)
	s.mux.HandleFunc("GET /", func(w http.ResponseWriter, r *http.Request) {
		ServeFile(w, r, store.path("files", r.URL.Path))
	})
	return s
}

// Start runs a server on localhost, initially without any files or images, until the test ends.
func Start(t interface {
	TempDir() string
	Cleanup(func())
},
) *Server {
	s := New(Store(t.TempDir()))
	server := httptest.NewServer(s)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	s.URL = server.URL
	return s
}

// Handle serves the paths under /prefix/ with h, which receives them without the prefix.
func (s *Server) Handle(prefix string, h http.Handler) {
	s.mux.Handle("GET /"+prefix+"/", http.StripPrefix("/"+prefix, h))
}

// Served returns the number of body bytes sent so far.
func (s *Server) Served() int64 { return s.served.Load() }

// Requests returns the paths that were requested so far.
func (s *Server) Requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests = append(s.requests, r.URL.Path)
	s.mu.Unlock()
	if !s.refuse(w, r) {
		s.mux.ServeHTTP(&response{ResponseWriter: w, server: s, request: r}, r)
	}
}

// ServeFile serves a regular file and supports Range requests. It responds with 404 otherwise.
func ServeFile(w http.ResponseWriter, r *http.Request, file string) {
	f, err := os.Open(file)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || info.IsDir() {
		http.NotFound(w, r)
		return
	}
	http.ServeContent(w, r, file, info.ModTime(), f)
}
