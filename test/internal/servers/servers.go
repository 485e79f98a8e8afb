// Package servers runs registries on the host, for nodes to pull from.
package servers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/pki"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// The credentials that the test registries require. The password is unique, so that leaks can be
// found by searching for it.
const (
	User     = "robot"
	Password = "pulls-Spec/pass:word"
)

// hostAddr returns a host address that containers can reach.
func hostAddr() string {
	ginkgo.GinkgoHelper()
	addrs, err := net.InterfaceAddrs()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	ginkgo.Fail("the host has no IPv4 address")
	return ""
}

// Server is a test HTTP server that listens on all addresses.
type Server struct {
	*httptest.Server
	Addr string // "192.0.2.1:40123"

	mu       sync.Mutex
	requests []string
}

// Record notes a request that the server has received.
func (s *Server) Record(request string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests = append(s.requests, request)
}

// Requests returns the recorded requests.
func (s *Server) Requests() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// Serve runs a server until the specs end. The server uses TLS if cert is not nil.
func Serve(cert *tls.Certificate, handler http.Handler) *Server {
	ginkgo.GinkgoHelper()
	s := &Server{}
	l, err := net.Listen("tcp4", "0.0.0.0:0") //nolint:noctx // bound at once
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	s.Server = httptest.NewUnstartedServer(handler)
	s.Config.ErrorLog = slog.NewLogLogger(slog.NewTextHandler(ginkgo.GinkgoWriter, nil), slog.LevelWarn)
	s.Listener.Close()
	s.Listener = l
	if cert != nil {
		s.TLS = &tls.Config{Certificates: []tls.Certificate{*cert}, MinVersion: tls.VersionTLS12}
		s.StartTLS()
	} else {
		s.Start()
	}
	ginkgo.DeferCleanup(s.Close)
	_, port, err := net.SplitHostPort(l.Addr().String())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	s.Addr = net.JoinHostPort(hostAddr(), port)
	return s
}

// NewRegistry starts a registry. If secret is true, the registry requires a password.
func NewRegistry(cert *tls.Certificate, secret bool) *Server {
	ginkgo.GinkgoHelper()
	images := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelWarn)))
	var s *Server
	s = Serve(cert, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, word, ok := r.BasicAuth()
		if secret && (!ok || name != User || word != Password) {
			w.Header().Set("WWW-Authenticate", `Basic realm="specs"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		s.Record(r.Method + " " + r.URL.Path)
		images.ServeHTTP(w, r)
	}))
	return s
}

// Push pushes a unique image to the registry.
func (s *Server) Push(ctx context.Context, base v1.Image, repo string, authority []byte) {
	ginkgo.GinkgoHelper()
	own, err := random.Layer(1000, types.DockerLayer)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	img, err := mutate.AppendLayers(base, own)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	var opts []name.Option
	if s.TLS == nil {
		opts = append(opts, name.Insecure)
	}
	ref, err := name.ParseReference(s.Addr+"/"+repo, opts...)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(remote.Write(ref, img, remote.WithContext(ctx), remote.WithTransport(trusting(authority)),
		remote.WithAuth(&authn.Basic{Username: User, Password: Password}))).To(gomega.Succeed())
}

// PrivateCA returns a CA that no host trusts, and a certificate signed by that CA.
func PrivateCA() (*pki.Servers, *tls.Certificate) {
	ginkgo.GinkgoHelper()
	authority, err := pki.NewServers("specs", time.Now())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	cert, err := authority.For(hostAddr(), time.Now())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return authority, cert
}

// Image returns an image that prints "ran".
func Image(ctx context.Context, dir string) v1.Image {
	ginkgo.GinkgoHelper()
	archive, err := harness.ProgramImage(ctx, dir, "program:1", "package main\n\nfunc main() { println(\"ran\") }\n")
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	img, err := tarball.ImageFromPath(archive, nil)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return img
}

// BasicAuth returns User and Password as Docker stores them.
func BasicAuth() string {
	return base64.StdEncoding.EncodeToString([]byte(User + ":" + Password))
}

// trusting returns a transport that trusts the given CA, or the host's CAs if it is nil.
func trusting(authority []byte) http.RoundTripper {
	ginkgo.GinkgoHelper()
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.Proxy = nil
	if authority != nil {
		roots := x509.NewCertPool()
		gomega.Expect(roots.AppendCertsFromPEM(authority)).To(gomega.BeTrue())
		t.TLSClientConfig.RootCAs = roots
	}
	ginkgo.DeferCleanup(t.CloseIdleConnections)
	return t
}
