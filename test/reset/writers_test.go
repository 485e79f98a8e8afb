package reset_test

import (
	"context"
	_ "embed"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

//go:embed testdata/writer.go.txt
var writerSource string

const (
	writerImage = "kluster.test/writer:dev"
	// writer takes a name and arguments.
	writer = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: %[1]s, namespace: base}, spec: {selector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}}, spec: {serviceAccountName: writer, terminationGracePeriodSeconds: 1,
    containers: [{name: c, image: "` + writerImage + `", args: [%[2]s], readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}}]}}}}`
)

func (s *subject) allowWriter(ctx context.Context) {
	GinkgoHelper()
	s.kubectl(ctx, "-n base create serviceaccount writer")
	s.apply(ctx, `{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: writer, namespace: base},
  rules: [{apiGroups: ["", example.com], resources: [configmaps, widgets], verbs: [create, patch]}]}`)
	s.kubectl(ctx, "-n base create rolebinding writer --role writer --serviceaccount base:writer")
}

var _ = Describe("A cluster whose pods write to the API", Ordered, ContinueOnFailure, func() {
	var s *subject
	BeforeAll(func(ctx SpecContext) {
		s = lease(ctx)
		s.prepare(ctx)
		s.run(ctx, "load", must(harness.ProgramImage(ctx, GinkgoT().TempDir(), writerImage, writerSource)))
		s.allowWriter(ctx)
		s.checkpoint(ctx)
	}, inTime)

	It("kills the test's pods before it restores what they write", func(ctx SpecContext) {
		for range 3 {
			s.apply(ctx, fmt.Sprintf(writer, "controller", "status"))
			s.kubectl(ctx, "-n base wait widget/first --for jsonpath={.status.phase}=dirty --timeout 3m")
			s.reset(ctx, "reset")
		}
	}, inTime)

	It("restarts all pods if one writes with credentials that are not its own", func(ctx SpecContext) {
		s.MustExec(ctx, s.firstNode(), "systemd-run", "--unit", "test-proxy", "kubectl", "--kubeconfig", "/etc/kubernetes/admin.conf",
			"proxy", "--address", "0.0.0.0", "--accept-hosts", ".*")
		DeferCleanup(s.MustExec, s.firstNode(), "systemctl", "stop", "test-proxy")
		pod := s.Pods(ctx, "base", "web")[0]
		loop := fmt.Sprintf(`while sleep 0.2; do wget -q -O - --header 'Content-Type: application/json' --post-data '{"metadata": {"name": "ghost"}}' \
			http://%s:8001/api/v1/namespaces/base/configmaps; done >/dev/null 2>&1 &`, harness.InternalIP(s.Nodes(ctx)[0]))
		Expect(s.PodExec(ctx, "base", pod.Name, "sh", "-c", loop).Code).To(BeZero())
		s.kubectl(ctx, "-n base wait --for=create configmap/ghost --timeout 3m")
		s.kubectl(ctx, `-n base patch secret password -p {"stringData":{"value":"changed"}}`)
		var r result
		s.run(ctx, "reset", keepPods, "-o", "json").Decode(&r)
		Expect(r.Reason).To(And(HavePrefix("the restart path was not enough"), ContainSubstring("ConfigMap base/ghost")))
		Expect(s.differences(ctx)).To(BeEmpty())
	}, inTime)

	It("keeps what a restarted pod writes, without drifting from the checkpoint", func(ctx SpecContext) {
		s.apply(ctx, fmt.Sprintf(writer, "hook", ""))
		s.kubectl(ctx, "-n base rollout status deployment/hook --timeout 3m")
		s.checkpoint(ctx)
		// resetHook returns the CA that the pod uses after a reset.
		resetHook := func(ctx context.Context, path string, flags ...string) string {
			GinkgoHelper()
			var r result
			s.run(ctx, append([]string{"reset", "-o", "json"}, flags...)...).Decode(&r)
			Expect(r.Path).To(Equal(path))
			Expect(s.run(ctx, "diff").Stdout).To(BeEmpty())
			Expect(strings.Fields(s.kubectl(ctx, "-n base get configmaps -l app=hook -o name"))).To(HaveLen(2), "the saved start and the last one")
			pod := s.Pods(ctx, "base", "hook")[0]
			Expect(pod.Status.ContainerStatuses[0].RestartCount).To(BeZero())
			ca := s.MustExec(ctx, pod.Spec.NodeName, "curl", "-sS", "--noproxy", "*", pod.Status.PodIP)
			Expect(s.kubectl(ctx, "-n base get configmap site -o jsonpath={.data.ca}")).To(Equal(ca))
			return ca
		}

		By("deleting the pod")
		s.kubectl(ctx, "-n base delete pods -l app=hook")
		ca := resetHook(ctx, "restart")

		By("only adding an object")
		s.kubectl(ctx, "-n base create configmap extra")
		Expect(resetHook(ctx, "live", keepPods)).To(Equal(ca))
		Expect(resetHook(ctx, "restart")).NotTo(Equal(ca))

		By("changing what the pod wrote")
		s.kubectl(ctx, `-n base patch configmap site -p {"data":{"ca":"other"}}`)
		resetHook(ctx, "restart")

		By("killing its process")
		s.MustExec(ctx, s.Pods(ctx, "base", "hook")[0].Spec.NodeName, "sh", "-c", "crictl ps -q --label io.kubernetes.pod.namespace=base --image "+writerImage+" | xargs crictl stop --timeout 0")
		s.kubectl(ctx, "-n base wait pods -l app=hook --for jsonpath={.status.containerStatuses[0].restartCount}=1 --timeout 3m")
		resetHook(ctx, "restart")
	}, inTime)
})
