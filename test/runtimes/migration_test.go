package runtimes_test

import (
	"context"
	"os"
	"os/exec"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// shellImage returns an image with the host's busybox. The name makes its ID unique.
func shellImage(ctx context.Context, ref string) harness.Image {
	GinkgoHelper()
	out, err := exec.CommandContext(ctx, "../../hack/need.sh", "/bin/busybox=busybox-static").CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "%s", out)
	binary, err := os.ReadFile("/bin/busybox")
	Expect(err).NotTo(HaveOccurred())
	return harness.Image{Ref: ref, Files: map[string][]byte{"busybox": binary, "name": []byte(ref)}}
}

// scriptIn is like script, for a shellImage.
func (m *made) scriptIn(image, name, text string) *appsv1.Deployment {
	d := m.script(name, text)
	c := &d.Spec.Template.Spec.Containers[0]
	c.Image, c.ImagePullPolicy = image, corev1.PullIfNotPresent
	c.Command = slices.Insert(c.Command, 0, "/busybox")
	return d
}

func (m *made) loadImage(ctx context.Context, image harness.Image) {
	GinkgoHelper()
	archive, err := image.Save(GinkgoT().TempDir())
	Expect(err).NotTo(HaveOccurred())
	m.Must(ctx, "load", "--cluster", m.Name, "--archive", archive)
}

// cache returns a Deployment that writes to the VOLUME of its image, on a read-only root.
func (m *made) cache(ctx context.Context) *appsv1.Deployment {
	GinkgoHelper()
	image := shellImage(ctx, "kluster.test/cache:1")
	image.Volumes = map[string]struct{}{"/cachedata": {}}
	m.loadImage(ctx, image)

	d := m.scriptIn(image.Ref, "cache", "touch /cachedata/dump && sleep 3600")
	d.Spec.Template.Spec.Containers[0].SecurityContext = &corev1.SecurityContext{ReadOnlyRootFilesystem: new(true)}
	return d
}

// plainRegistry starts a registry without TLS in the cluster's network, with the image app:1. It also
// returns the registry's name in the nodes.
func (m *made) plainRegistry(ctx SpecContext) (*harness.Upstream, string) {
	GinkgoHelper()
	engine, name := harness.SpecEngine(ctx), harness.Name("plain")
	registry := engine.StartUpstream(ctx, name, m.LocalRegistry(ctx).Image)
	Expect(shellImage(ctx, registry.Address+"/app:1").Push(ctx)).To(Succeed())

	networks, err := engine.Networks(ctx, m.Name)
	Expect(err).NotTo(HaveOccurred())
	Expect(engine.API.NetworkConnect(ctx, networks[0], name, nil)).To(Succeed())
	return registry, name + ":5000"
}

func (m *made) addCronJob(ctx context.Context, schedule string, from *appsv1.Deployment) {
	GinkgoHelper()
	job := batchv1.JobSpec{Template: from.Spec.Template, BackoffLimit: new(int32(0))}
	job.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
	cronJob := &batchv1.CronJob{ObjectMeta: from.ObjectMeta, Spec: batchv1.CronJobSpec{
		Schedule: schedule, ConcurrencyPolicy: batchv1.ForbidConcurrent, JobTemplate: batchv1.JobTemplateSpec{Spec: job},
	}}
	_, err := m.Client.BatchV1().CronJobs(m.ns).Create(ctx, cronJob, metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
}

// deployAll creates Deployments, and waits for them.
func (m *made) deployAll(ctx context.Context, all ...*appsv1.Deployment) {
	GinkgoHelper()
	for _, d := range all {
		_, err := m.Client.AppsV1().Deployments(m.ns).Create(ctx, d, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
	}
	for _, d := range all {
		m.AwaitDeployment(ctx, m.ns, d.Name)
	}
}

func withScratch(d *appsv1.Deployment) *appsv1.Deployment {
	pod := &d.Spec.Template.Spec
	pod.Volumes = []corev1.Volume{{Name: "scratch", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
	pod.Containers[0] = harness.Mounted("scratch", pod.Containers[0])
	return d
}

// swapOnlyNode swaps a cluster of one node, and checks the exit status.
func (m *made) swapOnlyNode(ctx context.Context, to string, code int) (runtimeswap.Swapped, string) {
	GinkgoHelper()
	r := m.Run(ctx, way{to: to}.swap(m.Name, "--all", "--exit-code", "--timeout", "1h", "-o", "json")...)
	GinkgoWriter.Print(r.Stderr)
	Expect(r.Code).To(Equal(code), r.String())

	var nodes []runtimeswap.Swapped
	r.Decode(&nodes)
	Expect(nodes).To(HaveLen(1))
	return nodes[0], r.Stderr
}

var _ = Describe("What a real migration would hit", harness.Change, ofVerdicts, Ordered, func() {
	const socket = "/run/containerd/containerd.sock"
	var m *made
	var node, registry, edited string
	cannotPull := func() OmegaMatcher {
		return And(HaveField("Name", "shop"), HaveField("Cause", ContainSubstring("cannot pull its image from "+registry)))
	}

	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "")
		node = m.Nodes(ctx)[0].Name
		_, registry = m.plainRegistry(ctx)
		stopped, offline := m.plainRegistry(ctx)
		for _, host := range []string{registry, offline} {
			m.MustExec(ctx, node, "sh", "-ec", `mkdir -p "$1"; echo "[host.'http://$0']" >"$1/hosts.toml"`,
				host, "/etc/containerd/certs.d/"+host)
		}
		m.MustExec(ctx, node, "sed", "-i", "1i oom_score = 1", configTOML)
		edited = m.MustExec(ctx, node, "cat", configTOML)

		m.loadImage(ctx, shellImage(ctx, registry+"/app:loaded"))
		m.deployAll(ctx,
			m.scriptIn(registry+"/app:1", "shop", "sleep 3600"),
			m.scriptIn(registry+"/app:loaded", "loaded", "sleep 3600"),
			m.scriptIn(offline+"/app:1", "offline", "sleep 3600"),
			withScratch(m.script("scratch", "sleep 3600")),
		)
		Expect(stopped.Remove(ctx)).To(Succeed())
	}, createLimit)

	It("does not include a scratch volume, and the dry run names the settings", func(ctx SpecContext) {
		r := m.Must(ctx, way{to: "cri-o"}.swap(m.Name, "--all", "--dry-run", "--exit-code")...)

		Expect(r.Lines()).To(ContainElements(
			ContainSubstring(configTOML+" (oom_score)"), ContainSubstring(registry+"/hosts.toml"), ContainSubstring("NET_RAW"),
		))
	}, swapLimit)

	It("is found in pod templates and images by the dry run", func(ctx SpecContext) {
		m.deployAll(ctx, m.cache(ctx))
		m.addCronJob(ctx, "0 3 1 1 *", mounting(m.script("janitor", "true"), socket, corev1.HostPathSocket))
		idle := mounting(m.script("builder", "sleep 3600"), socket, corev1.HostPathSocket)
		idle.Spec.Replicas = new(int32(0))
		m.deployAll(ctx, idle)
		m.Deploy(ctx, metav1.NamespaceSystem, mounting(m.script("monitor", "sleep 3600"), socket, corev1.HostPathSocket))

		r := m.Run(ctx, way{to: "cri-o"}.swap(m.Name, "--all", "--dry-run", "--exit-code", "-o", "json")...)

		Expect(r.Code).To(Equal(3), r.String())
		var nodes []runtimeswap.Swapped
		r.Decode(&nodes)
		Expect(nodes[0].Risks).To(ConsistOf(
			HaveField("Name", "janitor"), HaveField("Name", "builder"), HaveField("Name", "monitor"),
			And(HaveField("Name", "cache"), HaveField("Reason", ContainSubstring("/cachedata"))),
		))
		Expect(m.Client.AppsV1().Deployments(metav1.NamespaceSystem).Delete(ctx, "monitor", metav1.DeleteOptions{})).To(Succeed())
	}, swapLimit)

	It("is named by the swap: a lost registry and a lost VOLUME", func(ctx SpecContext) {
		m.Must(ctx, "checkpoint", "--cluster", m.Name, "edited")

		result, stderr := m.swapOnlyNode(ctx, "cri-o", 3)

		Expect(result.LostRegistries).To(HaveExactElements(runtimeswap.LostRegistry{
			Registry: registry, Error: result.LostRegistries[0].Error,
			Workloads: []workload.Ref{{Kind: "Deployment", Namespace: m.ns, Name: "shop"}},
		}))
		Expect(stderr).To(And(ContainSubstring("HTTP response to HTTPS client"), ContainSubstring("(oom_score)")))
		Expect(result.Verdict.Broken).To(HaveExactElements(broken("cache", "VOLUME /cachedata was a writable mount"), cannotPull()))
	}, swapLimit)

	It("is still named by the next swap, whose runtime cannot pull either", func(ctx SpecContext) {
		result, _ := m.swapOnlyNode(ctx, "cri-dockerd", 3)

		Expect(result.LostSettings).To(BeEmpty())
		Expect(result.Verdict.Broken).To(HaveExactElements(cannotPull()))
	}, swapLimit)

	It("is undone by a swap back, with the user's edits, even after a restart and a reset", func(ctx SpecContext) {
		Expect(m.MustExec(ctx, node, "cat", configTOML)).To(Equal(edited), "Docker Engine keeps the file")
		m.Must(ctx, "node", "restart", "--cluster", m.Name, node)
		m.Must(ctx, "reset", "--cluster", m.Name, "edited")

		result, _ := m.swapOnlyNode(ctx, "containerd", 0)

		Expect(result.LostSettings).To(BeEmpty())
		Expect(m.MustExec(ctx, node, "cat", configTOML)).To(Equal(edited))
		m.Must(ctx, "reset", "--cluster", m.Name, "edited")
		Expect(m.MustExec(ctx, node, "cat", configTOML)).To(Equal(edited))
	}, swapLimit)
})
