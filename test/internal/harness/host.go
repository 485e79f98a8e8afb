package harness

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// ExpectHostByName checks that a node and its pods reach a server on the host as host.kluster.internal.
func ExpectHostByName(ctx context.Context, c *Cluster) {
	ginkgo.GinkgoHelper()
	node := c.Nodes(ctx)[0].Name
	gateway := strings.Fields(c.MustExec(ctx, node, "ip", "-4", "route", "show", "default"))[2]
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", gateway+":0")
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	server := &httptest.Server{Listener: listener, Config: &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "the host") }),
	}}
	server.Start()
	defer server.Close()

	url := strings.Replace(server.URL, gateway, "host.kluster.internal", 1)
	gomega.Expect(c.MustExec(ctx, node, "curl", "-fsS", url)).To(gomega.Equal("the host"))
	gomega.Expect(c.MustExec(ctx, node, "getent", "ahostsv4", "Host.Kluster.INTERNAL")).To(gomega.HavePrefix(gateway + " "))
	ns := c.Namespace(ctx)
	// The first lookup makes CoreDNS open the socket that it reuses for the second.
	script := fmt.Sprintf("nslookup -type=a %s. >/dev/null && wget -qO- %s", node, url)
	for name, hostNetwork := range map[string]bool{"pod-network": false, "host-network": true} {
		pod := Pod(name, node, Command(c.Image(ctx, "busybox"), "sh", "-c", script))
		pod.Spec.HostNetwork = hostNetwork
		gomega.Expect(c.FinishPod(ctx, ns, pod)).To(gomega.Equal("the host"), name)
	}
}
