// Package kind_test runs the kind commands that scripts commonly use, with kluster installed as
// kind.
package kind_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestKind(t *testing.T) { harness.RunSuite(t, "kluster: as kind") }

func init() { harness.GatherOnFailure() }

// limit is the timeout for a spec, which may have to build a node image first.
var limit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// kind runs kluster under the name "kind", on a dedicated network.
type kind struct {
	*harness.Kluster
	e       *harness.Engine
	cluster string
}

// newKind picks a cluster name and creates a network without a subnet, as kind does. The cluster
// and the network are deleted when the spec ends.
func newKind(ctx SpecContext) *kind {
	GinkgoHelper()
	k := &kind{harness.New(), harness.SpecEngine(ctx), harness.Name("kind")}
	dir := GinkgoT().TempDir()
	k.Must(ctx, "kind", "install", dir)
	k.Bin = filepath.Join(dir, "kind")
	name := k.cluster + "-net"
	k.Env = []string{"KIND_EXPERIMENTAL_DOCKER_NETWORK=" + name, "KIND_CLUSTER_NAME=" + k.cluster}
	_, err := k.e.API.NetworkCreate(ctx, name, network.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(func(ctx SpecContext) {
		k.Must(ctx, "delete", "cluster")
		Expect(k.e.API.NetworkRemove(ctx, name)).To(Succeed())
		Expect(k.e.Leftovers(ctx, k.cluster)).To(BeEmpty())
	})
	return k
}

// kubectl runs kubectl in the control-plane container, as scripts written for kind do.
func (k *kind) kubectl(ctx context.Context, args ...string) (string, error) {
	r, err := k.e.Exec(ctx, k.cluster+"-control-plane", append([]string{"kubectl"}, args...)...)
	if err == nil && r.Code != 0 {
		err = errors.New(r.String())
	}
	return r.Stdout, err
}

// neighbours starts containers on the cluster's network, where they take the next free addresses.
func (k *kind) neighbours(ctx SpecContext, count int) {
	GinkgoHelper()
	like, err := k.e.API.ContainerInspect(ctx, k.cluster+"-control-plane")
	Expect(err).NotTo(HaveOccurred())
	for i := range count {
		made, err := k.e.API.ContainerCreate(ctx, &container.Config{Image: like.Config.Image, Entrypoint: []string{"sleep", "infinity"}},
			&container.HostConfig{NetworkMode: like.HostConfig.NetworkMode}, nil, nil, fmt.Sprintf("%s-other%d", k.cluster, i))
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(k.e.Remove, made.ID)
		Expect(k.e.Start(ctx, made.ID)).To(Succeed())
	}
}

// survivesRestarts stops all nodes, starts other containers on the network, and then starts the
// nodes in reverse order.
func (k *kind) survivesRestarts(ctx SpecContext) {
	GinkgoHelper()
	nodes := k.Must(ctx, "get", "nodes").Lines()
	for _, n := range nodes {
		Expect(k.e.Stop(ctx, n)).To(Succeed())
	}
	k.neighbours(ctx, 2)
	for _, n := range slices.Backward(nodes) {
		Expect(k.e.Start(ctx, n)).To(Succeed())
	}
	Eventually(ctx, func(ctx context.Context) (string, error) {
		return k.kubectl(ctx, "wait", "--for=condition=Ready", "node", "--all", "--timeout=60s")
	}).WithTimeout(5 * time.Minute).Should(ContainSubstring("condition met"))
}

// publishedEndpoint returns the server in the ConfigMap cluster-info.
func (k *kind) publishedEndpoint(ctx context.Context) string {
	GinkgoHelper()
	info, err := k.kubectl(ctx, "-n", "kube-public", "get", "configmap", "cluster-info", "-o", "jsonpath={.data.kubeconfig}")
	Expect(err).NotTo(HaveOccurred())
	return regexp.MustCompile(`https://\S+`).FindString(info)
}

// isReachedFromOutside connects from another container to the published endpoint, and to the address that Docker
// reports for a node. That container has the node's image, whose /kind/version is checked too.
func (k *kind) isReachedFromOutside(ctx SpecContext, node string) {
	GinkgoHelper()
	inspected, err := k.e.API.ContainerInspect(ctx, node)
	Expect(err).NotTo(HaveOccurred())
	own, err := k.e.Exec(ctx, node, "cat", "/etc/kubernetes/pki/ca.crt", "/kind/version")
	Expect(err).NotTo(HaveOccurred())
	end := strings.LastIndex(own.Stdout, "\n")
	ca, version := own.Stdout[:end], own.Stdout[end+1:]

	client, err := k.e.API.ContainerCreate(ctx,
		&container.Config{Image: inspected.Config.Image, Entrypoint: []string{"sleep", "infinity"}, Env: []string{"CA=" + ca}},
		&container.HostConfig{NetworkMode: inspected.HostConfig.NetworkMode}, nil, nil, "")
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(k.e.Remove, client.ID)
	Expect(k.e.Start(ctx, client.ID)).To(Succeed())
	Expect(k.e.Exec(ctx, client.ID, "cat", "/kind/version")).To(HaveField("Stdout", version))

	address := inspected.NetworkSettings.Networks[string(inspected.HostConfig.NetworkMode)].IPAddress
	for _, server := range []string{k.publishedEndpoint(ctx), "https://" + net.JoinHostPort(address, "6443")} {
		Eventually(ctx, func(ctx context.Context) (harness.Result, error) {
			return k.e.Exec(ctx, client.ID, "bash", "-c", `curl -sS --noproxy '*' --cacert <(echo "$CA") "$0/livez"`, server)
		}).WithTimeout(time.Minute).Should(HaveField("Stdout", "ok"), "the answer of %s", server)
	}
}

var _ = Describe("A script that was written for kind", func() {
	It("finds kind's names, output and file paths", harness.Change, limit, func(ctx SpecContext) {
		k := newKind(ctx)
		r := k.Must(ctx, "create", "cluster", "--wait", "5m", "--verbosity=0")
		Expect(r.Stdout).To(BeEmpty())
		Expect(r.Stderr).To(ContainSubstring("Set kubectl context to %q", "kind-"+k.cluster))
		Expect(k.Must(ctx, "get", "clusters").Lines()).To(ContainElement(k.cluster))
		node := k.cluster + "-control-plane"
		Expect(k.Must(ctx, "get", "nodes").Lines()).To(Equal([]string{node}))
		conf, err := harness.RESTConfig(k.Kubeconfig, "kind-"+k.cluster)
		Expect(err).NotTo(HaveOccurred())
		there, err := k.e.API.ContainerInspect(ctx, node)
		Expect(err).NotTo(HaveOccurred())
		Expect(conf.Host).To(HaveSuffix(":" + there.NetworkSettings.Ports["6443/tcp"][0].HostPort))
		Expect(k.Must(ctx, "get", "kubeconfig", "--internal").Stdout).To(ContainSubstring("https://" + node + ":6443"))
		version, err := k.e.Exec(ctx, node, "cat", "/kind/version")
		Expect(err).NotTo(HaveOccurred())
		Expect(k.kubectl(ctx, "get", "nodes")).To(MatchRegexp(`%s +Ready .*%s`, node, version.Stdout))

		Expect(k.kubectl(ctx, "get", "node", node, "-o", "jsonpath={.spec.providerID}")).To(Equal("kind://docker/" + k.cluster + "/" + node))
		Expect(k.kubectl(ctx, "config", "view")).To(ContainSubstring("server: https://" + node + ":6443\n"))
		Expect(k.e.Exec(ctx, node, "containerd", "config", "dump")).To(HaveField("Stdout", HavePrefix("version = 3\n")))

		dir := GinkgoT().TempDir()
		Expect(os.WriteFile(filepath.Join(dir, "mine"), nil, 0o600)).To(Succeed())
		k.Must(ctx, "export", "logs", dir)
		log, err := os.ReadFile(filepath.Join(dir, node, "kubelet.log"))
		Expect(err).NotTo(HaveOccurred())
		Expect(strings.Count(string(log), "\n")).To(BeNumerically(">", 10))
		k.isReachedFromOutside(ctx, node)

		By("overwriting /etc/hosts")
		Expect(k.e.Exec(ctx, node, "sh", "-c", "echo 127.0.0.1 localhost > /etc/hosts")).To(HaveField("Code", 0))
		Expect(k.kubectl(ctx, "--server", k.publishedEndpoint(ctx), "get", "--raw", "/healthz")).To(Equal("ok"))

		k.survivesRestarts(ctx)
		k.isReachedFromOutside(ctx, node)
	})

	It("has several control planes that survive a restart", limit, func(ctx SpecContext) {
		k := newKind(ctx)
		const file = "kind: Cluster\napiVersion: kind.x-k8s.io/v1alpha4\nnodes: [{role: control-plane}, {role: control-plane}, {role: control-plane}]\n"
		r := k.RunIn(ctx, strings.NewReader(file), "create", "cluster", "--config", "-")
		Expect(r.Code).To(BeZero(), r.String())
		Expect(k.Must(ctx, "get", "kubeconfig", "--internal").Stdout).To(ContainSubstring(k.cluster + "-external-load-balancer:6443"))
		Expect(k.kubectl(ctx, "config", "view")).To(ContainSubstring(k.cluster + "-external-load-balancer:6443"))
		k.survivesRestarts(ctx)
		k.isReachedFromOutside(ctx, k.cluster+"-control-plane3")
	})
})
