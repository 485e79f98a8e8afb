package runtimes_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/client-go/util/cert"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/opencontainers/go-digest"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// company is a registry without TLS at the gateway of a cluster's network. Its repositories are:
//
//	private  needs the password of pullSecret
//	limited  answers GET for a manifest with 429 while isLimited is set, but not HEAD, as Docker Hub does
//	legacy   has a manifest of schema 1
//	others   are public
type company struct {
	// address is the registry in the nodes, and blocked is a closed port that it can mirror.
	address, blocked string
	// secure is the same registry with TLS, and ca the PEM certificates that it needs.
	secure, ca string
	isLimited  atomic.Bool

	store    http.Handler
	loopback string // for pushes
	server   *httptest.Server
	schema1  []byte

	mu       sync.Mutex
	requests []string
}

const companyUser, companyPassword = "dev", "not-a-secret"

func (m *made) startCompany(ctx SpecContext) *company {
	GinkgoHelper()
	node, err := harness.SpecEngine(ctx).API.ContainerInspect(ctx, m.Nodes(ctx)[0].Name)
	Expect(err).NotTo(HaveOccurred())
	var gateway string
	for _, network := range node.NetworkSettings.Networks {
		gateway = network.Gateway
	}

	c := &company{store: registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo))), blocked: gateway + ":9"}
	pushes := httptest.NewServer(c.store)
	DeferCleanup(pushes.Close)
	c.loopback = pushes.Listener.Addr().String()
	for _, repository := range []string{"app", "private", "limited", "mirrored", "legacy"} {
		c.push(ctx, repository, "first")
	}
	c.schema1 = c.asSchema1(ctx, "legacy")

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", gateway+":0")
	Expect(err).NotTo(HaveOccurred())
	c.address = listener.Addr().String()
	c.server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: c}} //nolint:gosec // only nodes connect
	c.server.Start()
	DeferCleanup(c.server.Close)
	c.serveTLS(ctx, gateway)
	return c
}

func (c *company) serveTLS(ctx context.Context, gateway string) {
	GinkgoHelper()
	certificates, key, err := cert.GenerateSelfSignedCertKey(gateway, nil, nil)
	Expect(err).NotTo(HaveOccurred())
	pair, err := tls.X509KeyPair(certificates, key)
	Expect(err).NotTo(HaveOccurred())
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", gateway+":0")
	Expect(err).NotTo(HaveOccurred())

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: c.store}} //nolint:gosec // only nodes connect
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	server.StartTLS()
	DeferCleanup(server.Close)
	c.secure = listener.Addr().String()
	c.ca = string(certificates)
}

// push moves the tag 1 of a repository to an image that has the build's name in /build.
func (c *company) push(ctx context.Context, repository, build string) {
	GinkgoHelper()
	image := shellImage(ctx, c.loopback+"/"+repository+":1")
	image.Files["build"] = []byte(build)
	Expect(image.Push(ctx)).To(Succeed())
}

// asSchema1 returns a signed manifest for the only layer of an image. No runtime checks the signature.
func (c *company) asSchema1(ctx context.Context, repository string) []byte {
	GinkgoHelper()
	ref, err := name.ParseReference(c.loopback + "/" + repository + ":1")
	Expect(err).NotTo(HaveOccurred())
	image, err := remote.Image(ref, remote.WithContext(ctx))
	Expect(err).NotTo(HaveOccurred())
	manifest, err := image.Manifest()
	Expect(err).NotTo(HaveOccurred())

	layer := manifest.Layers[0].Digest
	config := fmt.Sprintf(`{"id": %q, "os": "linux", "architecture": %q, "config": {}}`, layer.Hex, runtime.GOARCH)
	payload := fmt.Sprintf(`{"schemaVersion": 1, "name": %q, "tag": "1", "fsLayers": [{"blobSum": %q}], "history": [{"v1Compatibility": %q}]`,
		repository, layer, config)

	base64URL := base64.RawURLEncoding.EncodeToString
	protected := fmt.Appendf(nil, `{"formatLength": %d, "formatTail": %q}`, len(payload), base64URL([]byte("}")))
	return fmt.Appendf(nil, `%s, "signatures": [{"protected": %q}]}`, payload, base64URL(protected))
}

func (c *company) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	c.requests = append(c.requests, r.Method+" "+r.URL.Path)
	c.mu.Unlock()

	user, password, _ := r.BasicAuth()
	isKnown := user == companyUser && password == companyPassword
	switch path := r.URL.Path; {
	case !isKnown && (path == "/v2/" || strings.HasPrefix(path, "/v2/private/")):
		w.Header().Set("WWW-Authenticate", `Basic realm="company"`)
		refuse(w, http.StatusUnauthorized, "UNAUTHORIZED")
	case strings.HasPrefix(path, "/v2/limited/manifests/") && r.Method == http.MethodGet && c.isLimited.Load():
		w.Header().Set("Retry-After", "1")
		refuse(w, http.StatusTooManyRequests, "TOOMANYREQUESTS")
	case strings.HasPrefix(path, "/v2/legacy/manifests/"):
		w.Header().Set("Content-Type", "application/vnd.docker.distribution.manifest.v1+prettyjws")
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(c.schema1).String())
		http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(c.schema1))
	default:
		c.store.ServeHTTP(w, r)
	}
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errors": [{"code": %q, "message": %q}]}`, code, http.StatusText(status))
}

// takeRequests returns the requests since the last call.
func (c *company) takeRequests() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	requests := c.requests
	c.requests = nil
	return requests
}

// These scripts configure a node. $1 is the company's address, $2 the blocked one, $3 the secure one and $4 its CA.
const (
	trustForContainerd = `mkdir -p "/etc/containerd/certs.d/$1"; echo "[host.'http://$1']" >"/etc/containerd/certs.d/$1/hosts.toml"
	`
	mirrorForContainerd = `mkdir -p "/etc/containerd/certs.d/$2"; echo "[host.'http://$1']" >"/etc/containerd/certs.d/$2/hosts.toml"
	`
	trustForCRIO = `mkdir -p /etc/containers/registries.conf.d
	printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$1" >/etc/containers/registries.conf.d/company.conf
	`
)

func (m *made) configureNodes(ctx context.Context, c *company, script string) {
	GinkgoHelper()
	for _, n := range m.Nodes(ctx) {
		m.MustExec(ctx, n.Name, "sh", "-ec", script, "sh", c.address, c.blocked, c.secure, c.ca)
	}
}

// pullSecret creates the Secret with the company's password.
func (m *made) pullSecret(ctx context.Context, c *company) []corev1.LocalObjectReference {
	GinkgoHelper()
	login := map[string]string{"username": companyUser, "password": companyPassword}
	config := map[string]map[string]map[string]string{"auths": {c.address: login}}
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "company"}, Type: corev1.SecretTypeDockerConfigJson,
		Data: map[string][]byte{corev1.DockerConfigJsonKey: encode.JSON(config)},
	}
	_, err := m.Client.CoreV1().Secrets(m.ns).Create(ctx, secret, metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	return []corev1.LocalObjectReference{{Name: secret.Name}}
}
