package hostcluster_test

import (
	"context"
	"os"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/provider/docker"
	"github.com/kluster-project/kluster/provider/kubernetes"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func (b *bed) connect(ctx context.Context) *kubernetes.Provider {
	GinkgoHelper()
	GinkgoT().Setenv("KUBECONFIG", b.Kubeconfig)
	engine, err := docker.New(ctx)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(engine.Close)
	p, err := kubernetes.New(ctx, kubernetes.Options{Builder: engine, Credentials: docker.Credentials, ClusterLabel: providertest.Label})
	Expect(err).NotTo(HaveOccurred())
	return p
}

func push(ctx context.Context, p provider.Provider, ref string) error {
	return nodeimages.Offer(ctx, cluster.New(p, cluster.Options{}), ref, status.Discard)
}

func (b *bed) passesContract(ctx SpecContext) {
	p := b.connect(ctx)
	offer := func(ref string) error { return push(ctx, p, ref) }
	Expect(suiteT.Run("contract", func(t *testing.T) {
		providertest.Contract(t, p, providertest.Options{Prefix: "t-", Image: providertest.BuildImage(t), Offer: offer})
	})).To(BeTrue())
}

// runsJob runs a CI job in the host cluster. The job has no container engine and no kubeconfig.
func (b *bed) runsJob(ctx SpecContext) {
	ns, name := b.Namespace(ctx), harness.Name("job")
	image := b.Summary.Nodes[0].Image
	Expect(push(ctx, b.connect(ctx), image)).To(Succeed())
	b.RunPod(ctx, ns, harness.Pod("job", "", harness.Idle(b.Image(ctx, "busybox"))))
	program, err := os.Open(b.Bin)
	Expect(err).NotTo(HaveOccurred())
	defer program.Close()
	Expect(b.PodExecIn(ctx, program, ns, "job", "sh", "-c", "cat >/kluster && chmod +x /kluster").Code).To(BeZero())
	job := func(args ...string) harness.Result {
		return b.Run(ctx, append([]string{"kubectl", "--cluster", b.Name, "--", "exec", "-n", ns, "job", "--", "/kluster", "--provider", "kubernetes"}, args...)...)
	}
	Expect(job("doctor")).To(And(HaveField("Code", 4), HaveField("Stdout", MatchRegexp(`rights +fail +missing permissions: create`))))

	apply(ctx, b.Cluster, ns, string(kubernetes.Role))
	kubectl(ctx, b.Cluster, "create", "clusterrolebinding", ns, "--clusterrole", "kluster", "--serviceaccount", ns+":default")
	DeferCleanup(b.pods.Delete, name)
	for _, args := range [][]string{
		{"doctor"}, {"create", "--name", name, "--image", image}, {"node", "add", "--role", "worker"}, {"node", "restart", "worker-1"}, {"node", "remove", "worker-1"},
	} {
		r := job(args...)
		Expect(r.Code).To(BeZero(), r.String())
	}
	Expect(job("get", "kubeconfig").Stdout).To(ContainSubstring("server: https://api.kluster-" + name + ".svc:16443"))
	r := job("delete")
	Expect(r.Code).To(BeZero(), r.String())
}
