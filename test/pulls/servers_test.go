package pulls_test

import (
	"encoding/base64"
	"io"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/servers"
)

// from separates the request from the client address in the proxy's log entries.
const from = " from "

// proxyLogin is what the proxy demands.
const proxyLogin = "proxy-user:planted-proxy-password"

// newProxy starts an HTTP proxy that records the requests that have its login.
func newProxy() *servers.Server {
	GinkgoHelper()
	var s *servers.Server
	plain := &httputil.ReverseProxy{Rewrite: func(*httputil.ProxyRequest) {}}
	s = servers.Serve(nil, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte(proxyLogin)) {
			w.Header().Set("Proxy-Authenticate", "Basic")
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		client, _, err := net.SplitHostPort(r.RemoteAddr)
		if err != nil {
			client = err.Error()
		}
		s.Record(r.Method + " " + r.Host + from + client)
		if r.Method != http.MethodConnect {
			plain.ServeHTTP(w, r)
			return
		}
		to, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(r.Context(), "tcp", r.Host)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer to.Close()
		back, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer back.Close()
		if _, err := io.WriteString(back, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
			return
		}
		var both sync.WaitGroup
		for _, way := range [][2]net.Conn{{to, back}, {back, to}} {
			both.Go(func() {
				_, _ = io.Copy(way[0], way[1]) // any error just ends the tunnel
				way[0].Close()
			})
		}
		both.Wait()
	}))
	return s
}

// dockerConfig writes a Docker configuration that has one registry's credentials in the file and
// another's in a credential helper.
func dockerConfig(k *harness.Kluster, inFile, inHelper string) {
	GinkgoHelper()
	dir := filepath.Dir(k.Kubeconfig)
	config := `{"auths": {"` + inFile + `": {"auth": "` + servers.BasicAuth() + `"}}, "credHelpers": {"` + inHelper + `": "spec", "broken.example": "broken", "gone.example": "gone"}}`
	Expect(os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600)).To(Succeed())
	for helper, script := range map[string]string{
		"spec":   "cat >/dev/null; echo '{\"Username\": \"" + servers.User + "\", \"Secret\": \"" + servers.Password + "\"}'",
		"broken": "cat >/dev/null; echo the keychain is locked; exit 1",
	} {
		path := filepath.Join(dir, "docker-credential-"+helper)
		Expect(os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o755)).To(Succeed())
	}
	k.Env = append(k.Env, "DOCKER_CONFIG="+dir, "PATH="+dir+string(os.PathListSeparator)+os.Getenv("PATH"))
}
