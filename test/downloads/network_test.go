package downloads_test

import (
	"context"
	"os"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var createHosts = slices.Concat(download.Hosts, []string{"deb.debian.org", download.ModuleProxy})

// newProxiedHost returns a host on which kluster uses upstream's addresses. They answer only
// through a proxy that the container engine is configured with.
func newProxiedHost(ctx context.Context) *host {
	GinkgoHelper()
	h := newHost(ctx)
	proxy, err := testbed.NewProxy(h.bed.Server, append(createHosts, "mirror.gcr.io")...)
	Expect(err).NotTo(HaveOccurred())
	Expect(os.WriteFile(h.Path("ca.pem"), proxy.CA, 0o600)).To(Succeed())
	h.EndEngine(ctx, "TERM")
	h.Env = []string{"HTTPS_PROXY=http://" + h.Serve(ctx, proxy).String()}
	h.StartEngine(ctx)
	h.useEnv(download.UpstreamVariable+"=", nodeimages.PinsVariable+"="+h.bed.PinsFile(), "SSL_CERT_FILE="+h.Path("ca.pem"))
	return h
}

var _ = Describe("a host whose only route is Docker's proxy", Ordered, Serial, func() {
	var h *host

	BeforeAll(func(ctx SpecContext) { h = newProxiedHost(ctx) }, fillTimeout)

	It("stops with the cause if one host never answers", func(ctx SpecContext) {
		h.bed.Inject(testbed.HostFault(testbed.Refuse, testbed.Always, "github.com"))
		defer h.bed.Heal()
		Expect(h.run(ctx, "doctor").Stdout).To(MatchRegexp(`upstream hosts +warn +no answer from github.com\n`))
		r := h.run(ctx, "create", "--name", harness.Name("downloads"))
		Expect(r.Code).To(Equal(1), "%s", r)
		Expect(r.Stderr).To(And(MatchRegexp("error: .*cannot connect to github.com"), Not(ContainSubstring("from source"))))
		Expect(os.RemoveAll(h.Path("home/.cache"))).To(Succeed())
	}, commandTimeout)

	It("creates a cluster despite failed connections and Docker Hub's pull limit", func(ctx SpecContext) {
		for _, name := range createHosts {
			h.bed.Inject(testbed.HostFault(testbed.Refuse, 1, name))
			h.bed.Inject(testbed.HostFault(testbed.Handshake, 1, name))
		}
		h.bed.LimitPulls(1)
		h.delete(ctx, h.create(ctx))
		Expect(h.bed.Heal()).To(BeEmpty(), "every fault was injected")
		Expect(strings.Join(h.bed.Requests(), "\n")).To(ContainSubstring("/v2/mirror.gcr.io/"))
		Expect(h.must(ctx, "doctor").Stdout).To(MatchRegexp(`upstream hosts +ok +all \d+ answer`))
	}, commandTimeout)
})
