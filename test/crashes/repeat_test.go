package crashes_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// migration is a change that breaks one of two servers.
type migration struct {
	name        string
	create, run []string
	// oldOnly is a shell condition that holds only on the old software.
	oldOnly string
}

const manyFiles = "[ $(ulimit -n) -gt 1024 ]"

var toContainerd2 = []string{"runtime", "swap", "--to", "containerd@2.4", "--all"}

var migrations = []migration{
	{name: "a swap between versions", create: []string{"--runtime", "containerd@1.7"}, run: toContainerd2, oldOnly: manyFiles},
	{
		name: "a swap of three control planes", create: []string{"--runtime", "containerd@1.7", "--nodes", "3"},
		run: toContainerd2, oldOnly: manyFiles,
	},
	{
		name: "an upgrade", create: []string{"--kubernetes-version", oldVersion}, run: []string{"upgrade", "--to", newVersion},
		oldOnly: "grep -q " + oldVersion + " /manifests/kube-apiserver.yaml",
	},
}

// interlude is what a user does between the killed command and the repeated one.
type interlude struct {
	name string
	do   func(context.Context, *harness.Cluster)
}

var interludes = []interlude{
	{name: "a reset", do: reset},
	{name: "kubectl uncordon", do: uncordonAll},
	{name: "nothing", do: func(context.Context, *harness.Cluster) {}},
}

// reset may fail, because it keeps the new software, on which a pod of the checkpoint crashes.
func reset(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	r := c.Run(ctx, "reset", "--cluster", c.Name)
	GinkgoWriter.Print(r.Stderr)
	crashes := And(HaveField("Code", 1), HaveField("Stderr", MatchRegexp(`pod default/breaking-\S+ keeps crashing`)))
	Expect(r).To(Or(HaveField("Code", 0), crashes, refuse("a reset cannot undo upgrades")), r.String())
}

// uncordonAll may fail, because the only API server may be down.
func uncordonAll(ctx context.Context, c *harness.Cluster) {
	uncordon := []string{"uncordon", "--selector", corev1.LabelHostname, "--request-timeout", "5s"}
	r := c.Run(ctx, slices.Concat([]string{"kubectl", "--cluster", c.Name, "--"}, uncordon)...)
	GinkgoWriter.Print(r.Stdout, r.Stderr)
}

func (m migration) prepare(ctx context.Context) *harness.Cluster {
	GinkgoHelper()
	c := create(ctx, harness.New(), m.create...)
	const serve = "httpd -f -p 8080"
	for name, script := range map[string]string{"healthy": serve, "breaking": m.oldOnly + " && " + serve} {
		container := harness.Command(c.Image(ctx, "busybox"), "sh", "-c", script)
		container.VolumeMounts = []corev1.VolumeMount{{Name: "manifests", MountPath: "/manifests", ReadOnly: true}}
		d := harness.Deployment(name, 1, container)
		manifests := corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/etc/kubernetes/manifests"}}
		d.Spec.Template.Spec.Volumes = []corev1.Volume{{Name: "manifests", VolumeSource: manifests}}
		d.Spec.Template.Spec.Tolerations = nil // so that a drain moves it
		c.Deploy(ctx, metav1.NamespaceDefault, d)
	}
	c.Must(ctx, "checkpoint", "--cluster", c.Name)
	return c
}

func (m migration) args(c *harness.Cluster) []string {
	return slices.Concat(m.run, []string{"--cluster", c.Name, "--exit-code", "-o", "json"})
}

// outcome is what a user sees of a change.
type outcome struct {
	Code int
	// Statuses has the user's workloads, and Nodes the nodes after a restart.
	Statuses, Nodes []string
}

// finish runs the change with k, restarts the cluster and deletes it.
func (m migration) finish(ctx context.Context, k *harness.Kluster, c *harness.Cluster) outcome {
	GinkgoHelper()
	r := k.Run(ctx, m.args(c)...)
	GinkgoWriter.Print(r.Stderr)
	var nodes []struct{ Verdict *workload.Verdict }
	r.Decode(&nodes)
	Expect(nodes).NotTo(BeEmpty(), r.String())
	users := xslices.Filter(nodes[0].Verdict.All, func(w workload.Result) bool { return !w.System })

	c.Must(ctx, "restart", c.Name)
	got := outcome{Code: r.Code, Nodes: xslices.Map(c.Nodes(ctx), describeNode)}
	got.Statuses = xslices.Map(users, func(w workload.Result) string { return w.Name + " is " + string(w.Status) })
	c.Delete(ctx)
	return got
}

func describeNode(n corev1.Node) string {
	info := n.Status.NodeInfo
	return fmt.Sprint(info.KubeletVersion, " ", info.ContainerRuntimeVersion, " cordoned: ", n.Spec.Unschedulable)
}

// reference returns the outcome of an uninterrupted run, and the steps to kill it at.
func (m migration) reference(ctx context.Context) (outcome, []string) {
	GinkgoHelper()
	c := m.prepare(ctx)
	file := filepath.Join(GinkgoT().TempDir(), "steps")
	want := m.finish(ctx, c.Recording(file), c)

	return want, recordedSteps(file)
}

var _ = Describe("A killed change that is repeated equals an uninterrupted one", func() {
	for _, m := range migrations {
		It(m.name, func(ctx SpecContext) {
			want, steps := m.reference(ctx)
			Expect(want.Code).To(Equal(3))
			Expect(want.Statuses).To(Equal([]string{"breaking is broken", "healthy is working"}))

			random := harness.Random("interludes of " + m.name)
			for _, step := range harness.Sample(m.name, 1, steps) {
				meanwhile := interludes[random.IntN(len(interludes))]
				By(fmt.Sprintf("killed at %q, then %s", step, meanwhile.name))
				c := m.prepare(ctx)
				killed := c.KilledAt(step).Run(ctx, m.args(c)...)
				Expect(killed.Code).To(Equal(-1), "%s", killed)
				meanwhile.do(ctx, c)
				Expect(m.finish(ctx, c.Kluster, c)).To(Equal(want))
			}
		})
	}
})
