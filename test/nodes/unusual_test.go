package nodes_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// column is a command that boots or changes nodes. CLUSTER stands for the cluster's name.
type column struct {
	name string
	// first must succeed before the cluster is made unusual, and then before the command.
	first, then string
	command     string
	// givesVerdict is true if the command names the workloads that were already broken.
	givesVerdict bool
	// startsAll is true if the command starts stopped nodes.
	startsAll bool
	// isSlow is true if the command needs another runtime.
	isSlow bool
}

// columns run in this order, on one cluster for each row.
var columns = []column{
	{name: "start", then: "stop CLUSTER", command: "start CLUSTER", givesVerdict: true, startsAll: true},
	{name: "restart", command: "restart CLUSTER", givesVerdict: true, startsAll: true},
	{name: "resume", then: "pause CLUSTER", command: "resume CLUSTER"},
	{name: "node reboot", command: "node reboot worker-1 --cluster CLUSTER", givesVerdict: true},
	{name: "certs renew", command: "certs renew --cluster CLUSTER", givesVerdict: true},
	{name: "reset", first: "checkpoint save --cluster CLUSTER", command: "reset --cluster CLUSTER"},
	{name: "component set", command: "component set ptp=PTP --cluster CLUSTER", givesVerdict: true},
	{name: "node add", command: "node add --cluster CLUSTER"},
	{name: "runtime swap", command: "runtime swap --to cri-o --all --cluster CLUSTER", givesVerdict: true, isSlow: true},
	{name: "node remove", command: "node remove worker-1 --cluster CLUSTER", givesVerdict: true},
}

var upgradeColumn = column{name: "upgrade", command: "upgrade --to v1.37.3 --cluster CLUSTER", givesVerdict: true}

// endless is longer than any spec may take, so a spec fails if its command waits for the timeout.
const endless = "3h"

var _ = Describe("An unusual cluster", func() {
	journey := harness.Sample("unusual clusters", 1, unusualClusters)[0]

	for _, row := range unusualClusters {
		Describe("with "+row.name, Ordered, ContinueOnFailure, func() {
			var m *made
			BeforeAll(func(ctx SpecContext) { m = row.create(ctx) }, createLimit)

			for _, c := range columns {
				It(row.cell(c), harness.ChangeIf(row.name == journey.name && !c.isSlow), func(ctx SpecContext) {
					row.check(ctx, m, c)
				}, limit)
			}
		})

		It("with "+row.name+" "+row.cell(upgradeColumn), func(ctx SpecContext) {
			row.check(ctx, row.create(ctx, "--kubernetes-version", "v1.36.8"), upgradeColumn)
		}, upgradeLimit)
	}
})

func (u unusualCluster) cell(c column) string {
	return fmt.Sprintf("gives status %d for %s", u.statuses[c.name], c.name)
}

// isNamedBy reports whether a command's output must mention what is unusual.
func (u unusualCluster) isNamedBy(c column) bool {
	isRepaired := u.stopped != "" && c.startsAll
	return u.statuses[c.name] != 0 || u.isBroken && c.givesVerdict && !isRepaired
}

// create returns a cluster with a worker, and the user's Deployment "app" with a pod on that worker.
func (u unusualCluster) create(ctx SpecContext, args ...string) *made {
	GinkgoHelper()
	file := filepath.Join(GinkgoT().TempDir(), "cluster.yaml")
	Expect(os.WriteFile(file, []byte("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"+u.config), 0o644)).To(Succeed())
	m := create(ctx, slices.Concat([]string{"--config", file, "--control-planes", "1", "--workers", "1"}, u.args, args)...)

	app := harness.Deployment("app", 2, harness.Idle(m.busybox))
	pod := &app.Spec.Template.Spec
	pod.TopologySpreadConstraints = nil
	pod.Tolerations = []corev1.Toleration{{Key: "node-role.kubernetes.io/control-plane", Operator: corev1.TolerationOpExists}}
	pod.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		PreferredDuringSchedulingIgnoredDuringExecution: []corev1.PreferredSchedulingTerm{{
			Weight: 100,
			Preference: corev1.NodeSelectorTerm{MatchExpressions: []corev1.NodeSelectorRequirement{{
				Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{m.Name + "-worker-1"},
			}}},
		}},
	}}
	if u.adapt != nil {
		u.adapt(pod)
	}
	m.Deploy(ctx, metav1.NamespaceDefault, app)
	m.script(ctx, u.once)
	return m
}

// check runs one cell of the table.
func (u unusualCluster) check(ctx SpecContext, m *made, c column) {
	GinkgoHelper()
	if u.stopped != "" {
		m.node(ctx, "start", u.stopped)
	}
	m.AwaitDeployment(ctx, metav1.NamespaceDefault, "app")
	m.script(ctx, u.before)
	DeferCleanup(m.script, u.after)
	m.prepare(ctx, c.first)
	if u.stopped != "" {
		m.node(ctx, "stop", u.stopped)
	}
	before := m.usersSettings(ctx)
	m.prepare(ctx, c.then)

	r := m.Run(ctx, append(m.expand(ctx, c.command), "--timeout", endless)...)
	AddReportEntry(c.name, r.Took.String())
	want := u.statuses[c.name]
	Expect(r.Code).To(Equal(want), r.String())
	if u.isNamedBy(c) {
		Expect(r.Stderr).To(ContainSubstring(u.named))
	}
	Expect(m.usersSettings(ctx)).To(Equal(before), r.String())
}

func (m *made) prepare(ctx context.Context, command string) {
	GinkgoHelper()
	if command != "" {
		m.Must(ctx, m.expand(ctx, command)...)
	}
}

// expand returns the arguments of a column's command.
func (m *made) expand(ctx context.Context, command string) []string {
	GinkgoHelper()
	ptp := filepath.Join(GinkgoT().TempDir(), "ptp")
	if strings.Contains(command, "PTP") {
		Expect(os.WriteFile(ptp, []byte(m.MustExec(ctx, m.Name+"-control-plane-1", "cat", "/opt/cni/bin/ptp")), 0o644)).To(Succeed())
	}
	return strings.Fields(strings.NewReplacer("CLUSTER", m.Name, "PTP", ptp).Replace(command))
}

// usersSettings returns what the rows change, and no command may.
func (m *made) usersSettings(ctx context.Context) string {
	GinkgoHelper()
	get := func(args ...string) string {
		return m.Must(ctx, append([]string{"kubectl", "--cluster", m.Name, "--", "get"}, args...)...).Stdout
	}
	return get("deployments,daemonsets,services,resourcequotas,validatingwebhookconfigurations", "--all-namespaces", "--no-headers",
		"-o", "custom-columns=UID:.metadata.uid,NAME:.metadata.name,REPLICAS:.spec.replicas,SELECTOR:.spec.selector,HARD:.spec.hard") +
		get("node", m.Name+"-control-plane-1", "-o", "jsonpath={.spec.unschedulable}")
}
