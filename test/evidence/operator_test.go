package evidence_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// bugTimeout is how long a spec waits for what a bug prevents.
const bugTimeout = 20 * time.Second

// within reports whether a condition becomes true in time.
func within(ctx context.Context, timeout time.Duration, condition func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return wait.Poll(ctx, wait.EveryExpensive(200*time.Millisecond), func(ctx context.Context) (bool, error) { return condition(ctx), nil }) == nil
}

// widgetSpec is a spec of the operator's own suite. It creates a Widget, waits until that is ready, and
// always deletes its namespace. It reports whether it has passed.
func widgetSpec(ctx context.Context, c *harness.Cluster, bug string) bool {
	GinkgoHelper()
	timeout := harness.PodTimeout
	if bug != "" {
		timeout = bugTimeout
	}
	namespaces := c.Client.CoreV1().Namespaces()
	ns := must(namespaces.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{GenerateName: "spec-"}}, metav1.CreateOptions{})).Name
	api, widgets := c.Client.Discovery().RESTClient(), "/apis/example.com/v1/namespaces/"+ns+"/widgets"
	body := fmt.Sprintf(`{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "w"}, "spec": {"bug": %q}}`, bug)
	isCreated := func(ctx context.Context) bool {
		return api.Post().AbsPath(widgets).SetHeader("Content-Type", "application/json").Body([]byte(body)).Do(ctx).Error() == nil
	}
	isReady := func(ctx context.Context) bool {
		var widget struct{ Status struct{ Ready bool } }
		text, _ := api.Get().AbsPath(widgets, "w").DoRaw(ctx)
		return json.Unmarshal(text, &widget) == nil && widget.Status.Ready
	}
	isGone := func(ctx context.Context) bool {
		_, err := namespaces.Get(ctx, ns, metav1.GetOptions{})
		return apierrors.IsNotFound(err)
	}
	passed := within(ctx, timeout, isCreated) && within(ctx, timeout, isReady)
	Expect(namespaces.Delete(ctx, ns, metav1.DeleteOptions{})).To(Succeed())
	return within(ctx, 2*timeout, isGone) && passed
}

var _ = Describe("The evidence of an operator's suite", Ordered, ContinueOnFailure, func() {
	var pool *operatorPool
	BeforeAll(func(ctx SpecContext) { pool = newOperatorPool(ctx) }, NodeTimeout(harness.CreateTimeout))

	It("has no likely cause without a bug", MustPassRepeatedly(3), func(ctx SpecContext) {
		e := pool.fail(ctx, func(c *harness.Cluster) {
			kubectl(ctx, c, "create", "deployment", "idle", "--image", "widget:dev", "--replicas", "0")
			kubectl(ctx, c, "expose", "deployment", "idle", "--port", "80")
			for range 3 {
				Expect(widgetSpec(ctx, c, "")).To(BeTrue())
			}
			c.Must(ctx, "crashes", c.Name)
		})
		Expect(e.Causes).To(BeEmpty())
		Expect(e.Missing).To(BeEmpty())

		By("having the deleted objects of this lease only, as they were before their deletion")
		Expect(strings.Count(e.text("api/deleted/widgets.example.com.yaml"), "kind: Widget\n")).To(Equal(3))
		Expect(strings.Count(e.text("api/deleted/pods.yaml"), "phase: Running")).To(Equal(3))
		Expect(strings.Count(e.text("nodes/*/pods/spec-*/app/0.log"), "serving")).To(Equal(3))
		Expect(strings.Count(e.text("api/events.txt"), "ScalingReplicaSet spec-")).To(Equal(3))
		Expect(e.text("api/deleted/secrets.yaml")).To(ContainSubstring("key: (redacted, 20 bytes)"))
	})

	DescribeTable("names a planted bug among its first three likely causes", func(ctx SpecContext, bug, named string) {
		e := pool.fail(ctx, func(c *harness.Cluster) {
			if bug == "rbac" {
				const patch = `[{"op": "remove", "path": "/rules/0"}]`
				must(c.Client.RbacV1().ClusterRoles().Patch(ctx, "widget-operator", types.JSONPatchType, []byte(patch), metav1.PatchOptions{}))
			}
			Expect(widgetSpec(ctx, c, bug)).To(BeFalse())
			if bug != "rbac" {
				Expect(widgetSpec(ctx, c, "")).To(BeTrue())
			}
		})
		found, isNamed := xslices.Find(e.Causes[:min(3, len(e.Causes))], func(c cause) bool { return regexp.MustCompile(named).MatchString(c.String()) })
		Expect(isNamed).To(BeTrue(), "%q", e.Causes)
		Expect(found.LineNumber).To(BeNumerically(">", 0))
	},
		harness.Sample("bugs", 3, []TableEntry{
			Entry("a missing RBAC rule", "rbac", `^denied: RBAC has forbidden .*:operator to create services`),
			Entry("a missing Secret", "secret", `^container-start: .*secret "credential" not found`),
			Entry("a panic", "panic", `operator.*assignment to entry in nil map`),
			Entry("a memory limit", "memory", `^oom: .*/app was OOMKilled`),
			Entry("a webhook that denies", "webhook", `^denied: .*denied the request: size must be set`),
			Entry("a missing volume", "volume", `^waiting: .*configmap "setting" not found`),
			Entry("a wrong image", "image", `^image-pull: .*widget:v2`),
			Entry("an invalid Service", "service", `Invalid value: "HTTP"`),
			Entry("a wrong probe", "probe", `^waiting: .*Readiness probe failed.*8081`),
			Entry("a wrong node selector", "selector", `^unschedulable: .*node affinity/selector`),
			Entry("a finalizer that stays", "finalizer", `^waiting: .*finalizer example.com/cleanup`),
		}),
	)

	It("names silent faults, and has no value of a Secret", func(ctx SpecContext) {
		const value = "planted-in-a-deleted-secret"
		e := pool.fail(ctx, func(c *harness.Cluster) {
			image := c.Image(ctx, "busybox")
			kubectl(ctx, c, "create", "secret", "generic", "key", "--from-literal", "key="+value)
			c.RunPod(ctx, "default", harness.Pod("client", "", harness.Command(image, "sh", "-c", "echo "+value+"; sleep 600")))
			kubectl(ctx, c, "delete", "secret", "key")

			server := c.RunPod(ctx, "default", harness.Pod("web", "", harness.Command(image, "httpd", "-f")))
			policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "deny-all"}}
			must(c.Client.NetworkingV1().NetworkPolicies("default").Create(ctx, policy, metav1.CreateOptions{}))
			Eventually(ctx, c.PodExec).WithArguments("default", "client", "nc", "-w", "3", server.Status.PodIP, "80").
				WithTimeout(harness.PodTimeout).Should(HaveField("Stderr", ContainSubstring("timed out")))
			kubectl(ctx, c, "delete", "networkpolicy", policy.Name)

			kubectl(ctx, c, "set", "selector", "-n", "widget-system", "service", "webhook", "app=typo")
		})
		Expect(e.Causes).To(HaveExactElements(
			HaveField("Text", MatchRegexp(`webhook has no endpoints: .*app=typo; \w+WebhookConfiguration`)),
			HaveField("Text", MatchRegexp(`deny-all dropped ingress from pod default/client .* TCP port 80`)),
		))
		Expect(e.text("nodes/*/pods/default_client_*/*/0.log")).To(HaveSuffix(" (redacted)\n"))
		Expect(e.text("api/pods.yaml")).To(And(ContainSubstring("echo (redacted)"), Not(ContainSubstring(value))))
	})

	It("is saved by a failed pool run, which says where", harness.Change, func(ctx SpecContext) {
		temp := GinkgoT().TempDir()
		r := pool.run(ctx, []string{"TMPDIR=" + temp, "KLUSTER_ARTIFACTS="}, "--", "sh", "-c",
			`"$0" kubectl -- create configmap leaked; exit 5`, pool.k.Bin)
		Expect(r.Code).To(Equal(5), "%s", r)
		pages := must(filepath.Glob(filepath.Join(temp, "kluster-*", "logs", "index.html")))
		Expect(pages).To(HaveLen(1))
		Expect(r.Stderr).To(MatchRegexp(`(no likely cause was found|load.txt:2)\nevidence: %s\n$`, regexp.QuoteMeta(pages[0])))
		Expect(os.ReadFile(pages[0])).To(MatchRegexp(`(?s)<h1>Failed command: sh .*exit status 5.*ConfigMap default/leaked`))
	})

	It("is the same for e2e run, with or without access to the nodes", func(ctx SpecContext) {
		kubectl := filepath.Join(GinkgoT().TempDir(), "kubectl")
		pool.fail(ctx, func(c *harness.Cluster) {
			c.Must(ctx, "kubectl", "--cluster", c.Name, "--save", kubectl)
			c.Env = []string{"KUBECTL=" + kubectl}
			untagged := c.Run(ctx, "e2e", "run", "testdata/tagged", "--cluster", c.Name, "--report-dir", filepath.Join(GinkgoT().TempDir(), "report"))
			Expect(untagged).To(And(HaveField("Code", 2), HaveField("Stderr", ContainSubstring("--tags e2e"))))

			e := runTagged(ctx, c, "--cluster", c.Name)
			Expect(e.text("api/deleted/widgets.example.com.yaml")).To(ContainSubstring("bug: service"))
			Expect(e.Missing).To(BeEmpty())
			e = runTagged(ctx, c, "--kubeconfig", c.Kubeconfig)
			Expect(e.Missing).To(ConsistOf(ContainSubstring("only the API server is accessible")))
		})
	})

	It("shows a crash of a command that has succeeded", harness.Change, func(ctx SpecContext) {
		crash := []string{"--", "sh", "-c", `"$0" exec control-plane-1 -- pkill -KILL -x program`, pool.k.Bin}
		env := []string{"KLUSTER_ARTIFACTS=" + GinkgoT().TempDir()}
		r := pool.run(ctx, env, append([]string{"--fail-on-crash"}, crash...)...)
		Expect(r.Code).To(Equal(3), "%s", r)
		Expect(r.Stderr).To(MatchRegexp(`(?s)crash: .* widget-system/operator-\S+/manager exited with code 137.*evidence: `))
		Expect(pool.run(ctx, env, "--fail-on-crash", "--", "true")).To(HaveField("Code", 0), "the next lease")
		Expect(pool.run(ctx, env, crash...)).To(HaveField("Code", 0), "without the flag")
	})

	It("does not count faults, restarts and resets as crashes", func(ctx SpecContext) {
		pool.fail(ctx, func(c *harness.Cluster) {
			for _, args := range [][]string{
				{"fault", "kill-process", "control-plane-1", "--process", "etcd"},
				{"fault", "kill-process", "control-plane-1", "--process", "apiserver", "--for", "15s"},
				{"fault", "kill", "control-plane-1", "--for", "3s"},
				{"reset"},
				{"restart"},
				{"reset", "--hard"},
			} {
				By(strings.Join(args, " "))
				c.Must(ctx, append(args, "--cluster", c.Name)...)
				Expect(widgetSpecOnceUp(ctx, c)).To(BeTrue())
				c.Must(ctx, "crashes", c.Name)
			}
		})
	})
})

func kubectl(ctx context.Context, c *harness.Cluster, args ...string) {
	GinkgoHelper()
	c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...)
}

// widgetSpecOnceUp is widgetSpec without a bug, for a cluster that may still be starting.
func widgetSpecOnceUp(ctx context.Context, c *harness.Cluster) bool {
	GinkgoHelper()
	Eventually(ctx, c.NotReady).WithTimeout(harness.PodTimeout).Should(BeEmpty())
	return widgetSpec(ctx, c, "")
}

// runTagged runs the suite in testdata/tagged, and checks the evidence that every target must have.
func runTagged(ctx context.Context, c *harness.Cluster, target ...string) export {
	GinkgoHelper()
	report := filepath.Join(GinkgoT().TempDir(), "report")
	r := c.Run(ctx, append([]string{"e2e", "run", "testdata/tagged", "--tags", "e2e", "--report-dir", report}, target...)...)
	Expect(r.Code).To(Equal(3), "%s", r)
	dirs := must(filepath.Glob(filepath.Join(report, "evidence", "*")))
	Expect(dirs).To(HaveLen(1))
	e := readExport(dirs[0])
	Expect(e.text("index.html")).To(ContainSubstring("gets a ready Widget"))
	Expect(e.text("nodes/*/pods/widget-system_*/manager/*.log")).To(ContainSubstring("Reconciler error"))
	Expect(e.Causes).NotTo(BeEmpty())
	Expect(e.Causes[0].Text).To(ContainSubstring(`Invalid value: "HTTP"`))
	return e
}
