package evidence_test

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// unprepared has a pod whose probe prints the value of a Secret.
const unprepared = `{apiVersion: v1, kind: Secret, metadata: {name: app}, stringData: {LICENSE: planted-license}}
---
{apiVersion: v1, kind: Pod, metadata: {name: app}, spec: {containers: [{
  name: app, image: %q, command: [sleep, "600"], envFrom: [{secretRef: {name: app}}],
  readinessProbe: {periodSeconds: 1, exec: {command: [sh, -c, 'echo "bad license $LICENSE"; exit 1']}},
  livenessProbe: {failureThreshold: 1, initialDelaySeconds: 2, periodSeconds: 1, exec: {command: ["false"]}}}],
  restartPolicy: Never, terminationGracePeriodSeconds: 1}}
`

var _ = Describe("An ordinary cluster", Ordered, ContinueOnFailure, func() {
	const ns = metav1.NamespaceDefault
	var c *harness.Cluster
	var busybox string
	BeforeAll(func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("ordinary")
		DeferCleanup(k.Delete, name)
		c = k.Create(ctx, name, "--nodes", "1")
		busybox = c.Image(ctx, "busybox")
		c.Deploy(ctx, ns, harness.Deployment("web", 1, harness.Command(busybox, "httpd", "-f", "-p", "8080")))
		service := harness.Service("web", "web", corev1.ServiceTypeLoadBalancer)
		service.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
		c.Expose(ctx, ns, service)
		kubectl(ctx, c, "rollout", "status", "-n", "metallb-system", "daemonset/speaker")
	}, NodeTimeout(harness.CreateTimeout+10*time.Minute))

	It("has no causes in kluster's add-ons and probes", func(ctx SpecContext) {
		policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "deny-all"}}
		must(c.Client.NetworkingV1().NetworkPolicies(ns).Create(ctx, policy, metav1.CreateOptions{}))
		Eventually(ctx, c.Exec).WithArguments(c.Nodes(ctx)[0].Name, "nft", "list", "table", "inet", "kluster-policy").
			WithTimeout(harness.PodTimeout).Should(HaveField("Stdout", ContainSubstring(policy.Name)))
		c.Must(ctx, "start", c.Name)
		Expect(exportLogs(ctx, c).Causes).To(BeEmpty())
	})

	It("exports no value of an earlier test's Secret", func(ctx SpecContext) {
		const value = "planted-by-an-earlier-test"
		pod := c.Pods(ctx, ns, "web")[0].Name
		log := func(text string) { kubectl(ctx, c, "exec", pod, "--", "sh", "-c", "echo "+text+" >/proc/1/fd/1") }
		c.Must(ctx, "checkpoint", "--cluster", c.Name)
		kubectl(ctx, c, "create", "secret", "generic", "key", "--from-literal", "key="+value)
		log(value)
		c.Must(ctx, "reset", "--cluster", c.Name)
		log("next-test")

		e := exportLogs(ctx, c)
		for _, files := range []string{"nodes/*/pods/default_web*/*/*", "nodes/*/*.log"} { // the audit log has the commands
			Expect(e.text(files)).To(And(ContainSubstring("next-test"), Not(ContainSubstring(value))), files)
		}
	})

	It("counts everything as the user's that neither kluster nor kubeadm installed", func(ctx SpecContext) {
		const system = metav1.NamespaceSystem
		kubectl(ctx, c, "scale", "-n", system, "deployment/coredns", "--replicas", "1")
		kubectl(ctx, c, "rollout", "restart", "-n", system, "deployment/coredns")
		c.Deploy(ctx, system, harness.Deployment("agent", 1, harness.Command(busybox, "sleep", "600")))
		kubectl(ctx, c, "rollout", "status", "-n", system, "deployment/coredns")

		now := must(workload.Read(ctx, c.Client))
		users := xslices.Filter(now.Workloads(), func(ref workload.Ref) bool { return !now.IsSystem(ref) })
		Expect(users).To(ConsistOf(HaveField("Name", "web"), HaveField("Name", "agent")))
	})

	It("fails to be prepared without showing a Secret's value", func(ctx SpecContext) {
		manifest := filepath.Join(GinkgoT().TempDir(), "app.yaml")
		Expect(os.WriteFile(manifest, fmt.Appendf(nil, unprepared, busybox), 0o600)).To(Succeed())
		config := fmt.Sprintf("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nprepare: {manifests: [%q]}\n", manifest)
		k, name := harness.New(), harness.Name("unprepared")
		DeferCleanup(k.Delete, name)

		r := k.Run(ctx, append([]string{"create", "--name", name, "--nodes", "1"}, harness.Config(config)...)...)

		Expect(r.Stderr).To(And(ContainSubstring("bad license (redacted)"), Not(ContainSubstring("planted-license"))))
	}, NodeTimeout(harness.CreateTimeout))
})
