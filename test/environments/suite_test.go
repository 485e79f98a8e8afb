// Package environments_test runs kluster in common environments: in a container with the engine's socket,
// behind a VPN, against a remote engine, and as an unprivileged user.
package environments_test

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestEnvironments(t *testing.T) { harness.RunSuite(t, "kluster: where the command runs") }

func init() { harness.GatherOnFailure() }

// limit is the timeout for a spec, which may have to build a node image first.
var limit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// place is an environment in which kluster runs.
type place interface {
	// kluster runs kluster in this environment and fails the spec on error.
	kluster(ctx context.Context, args ...string) string
}

// box is a container with the kluster binary. It can use only the host resources passed to it.
type box struct {
	e    *harness.Engine
	name string
}

// open creates a box that is removed when the spec ends.
func open(ctx SpecContext, e *harness.Engine, env []string, binds ...string) *box {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	var node struct{ Ref string }
	harness.New().Must(ctx, "build", "node-image", "-o", "json").Decode(&node)
	made, err := e.API.ContainerCreate(ctx, &container.Config{
		Image: node.Ref, Entrypoint: []string{"sleep", "infinity"}, Env: append(env, "HOME=/root"),
	}, &container.HostConfig{Binds: append(binds, bin+":/usr/local/bin/kluster:ro"), CapAdd: []string{"NET_ADMIN"}}, nil, nil, harness.Name("box"))
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(e.Remove, made.ID)
	Expect(e.Start(ctx, made.ID)).To(Succeed())
	return &box{e, made.ID}
}

func (b *box) kluster(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return b.run(ctx, append([]string{"kluster"}, args...)...)
}

// run runs a command in the box and fails the spec on error.
func (b *box) run(ctx context.Context, args ...string) string {
	GinkgoHelper()
	r, err := b.e.Exec(ctx, b.name, args...)
	Expect(err).NotTo(HaveOccurred())
	Expect(r.Code).To(BeZero(), r.String())
	return r.Stdout
}

// behindVPN adds the routes of two typical VPNs to the box: one that captures all traffic, and one
// that captures a company's private networks.
func (b *box) behindVPN(ctx context.Context) {
	GinkgoHelper()
	b.run(ctx, "sh", "-ec", `ip link add vpn type bridge
		ip link set vpn up
		ip address add 10.250.250.2/32 dev vpn
		for route in 0.0.0.0/1 128.0.0.0/1 10.0.0.0/8 172.16.0.0/12 192.168.0.0/16; do ip route add $route dev vpn; done`)
}

// app creates an image that exists only in the engine. The image is removed when the spec ends.
func app(ctx SpecContext, e *harness.Engine) string {
	GinkgoHelper()
	const ref = "places/app:1"
	var files bytes.Buffer
	w := tar.NewWriter(&files)
	Expect(w.WriteHeader(&tar.Header{Name: "file", Mode: 0o644})).To(Succeed())
	Expect(w.Close()).To(Succeed())
	said, err := e.API.ImageImport(ctx, image.ImportSource{Source: &files, SourceName: "-"}, ref, image.ImportOptions{})
	Expect(err).NotTo(HaveOccurred())
	defer said.Close()
	_, err = io.Copy(io.Discard, said)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func(ctx SpecContext) {
		_, err := e.API.ImageRemove(ctx, ref, image.RemoveOptions{})
		Expect(err).NotTo(HaveOccurred())
	})
	return ref
}

// onDefaultNetwork listens on the gateway address of the engine's default network.
func onDefaultNetwork(ctx SpecContext, e *harness.Engine) net.Listener {
	GinkgoHelper()
	bridge, err := e.API.NetworkInspect(ctx, network.NetworkBridge, network.InspectOptions{})
	Expect(err).NotTo(HaveOccurred())
	subnet, err := netip.ParsePrefix(bridge.IPAM.Config[0].Subnet)
	Expect(err).NotTo(HaveOccurred())
	gateway := subnet.Masked().Addr().Next() // old engines do not report the gateway
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(gateway.String(), "0"))
	Expect(err).NotTo(HaveOccurred())
	return listener
}

// elsewhere serves the engine's API on the default network until the spec ends, and returns its URL.
func elsewhere(ctx SpecContext, e *harness.Engine) string {
	GinkgoHelper()
	return e.ServeOn(onDefaultNetwork(ctx, e))
}

var _ = Describe("kluster", func() {
	DescribeTable("creates a cluster, queries it, loads an image and deletes the cluster", func(ctx SpecContext, place func(SpecContext, *harness.Engine) place, server string) {
		e := harness.SpecEngine(ctx)
		here, name := place(ctx, e), harness.Name("places")
		DeferCleanup(harness.New().Delete, name)
		here.kluster(ctx, "create", "--name", name, "--nodes", "1")
		Expect(here.kluster(ctx, "get", "kubeconfig", "--cluster", name)).To(MatchRegexp(`server: ` + strings.ReplaceAll(server, "NAME", name)))
		Expect(here.kluster(ctx, "kubectl", "--cluster", name, "--", "get", "nodes")).To(ContainSubstring(" Ready "))
		here.kluster(ctx, "load", app(ctx, e), "--cluster", name)
		Expect(here.kluster(ctx, "exec", "--cluster", name, "control-plane-1", "--", "crictl", "images")).To(ContainSubstring("places/app"))
		here.kluster(ctx, "delete", name)
		Expect(e.Leftovers(ctx, name)).To(BeEmpty())
	},
		Entry("from a container with the Docker socket", harness.Change, limit, func(ctx SpecContext, e *harness.Engine) place {
			return open(ctx, e, nil, e.Socket()+":/var/run/docker.sock")
		}, `https://NAME-lb:\d+`),
		Entry("as a non-root user", limit, newUser, `https://127.0.0.1:\d+`),
		Entry("with a remote DOCKER_HOST", limit, func(ctx SpecContext, e *harness.Engine) place {
			return open(ctx, e, []string{"DOCKER_HOST=" + elsewhere(ctx, e)})
		}, `https://[\d.]+:\d+`),
		Entry("with Docker over SSH", limit, overSSH, `https://127.0.0.1:\d+`),
	)

	It("finds free subnets behind a VPN", limit, func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		b := open(ctx, e, nil, e.Socket()+":/var/run/docker.sock")
		b.behindVPN(ctx)
		Expect(b.kluster(ctx, "doctor")).To(MatchRegexp(`subnets +ok`))
	})
})
