package cluster_test

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("The storage driver csi-local", Ordered, func() {
	const name = "csi-local" // name of the add-on and its classes
	const expanded = "3Gi"
	var ns, busybox string

	BeforeAll(func(ctx SpecContext) {
		c.Must(ctx, "addon", "install", "--cluster", c.Name, name)
		DeferCleanup(func(ctx context.Context) {
			c.Must(ctx, "addon", "uninstall", "--cluster", c.Name, name, "snapshot-controller")
		})
		ns, busybox = c.Namespace(ctx), c.Image(ctx, "busybox")
	})

	// claim creates a PVC. If source is not nil, the volume is populated from it.
	claim := func(ctx context.Context, called string, source *corev1.TypedObjectReference) {
		GinkgoHelper()
		of, wanted := name, harness.Claim(called)
		wanted.Spec.StorageClassName, wanted.Spec.DataSourceRef = &of, source
		if source != nil { // a copy must be at least as large as its source
			wanted.Spec.Resources.Requests[corev1.ResourceStorage] = resource.MustParse(expanded)
		}
		_, err := c.Client.CoreV1().PersistentVolumeClaims(ns).Create(ctx, wanted, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
	}
	// run runs a script in a pod that mounts the PVC, and returns the pod's output and node.
	run := func(ctx context.Context, claim, script string) (out, node string) {
		GinkgoHelper()
		out = c.FinishPod(ctx, ns, harness.ClaimPod("user", "", claim, harness.Command(busybox, "sh", "-c", script)))
		pod, err := c.Client.CoreV1().Pods(ns).Get(ctx, "user", metav1.GetOptions{})
		Expect(err).NotTo(HaveOccurred())
		c.DeletePod(ctx, ns, "user")
		return out, pod.Spec.NodeName
	}
	var home string // the node that has the data

	It("keeps a volume's data on its node, from one pod to the next", harness.Change, func(ctx SpecContext) {
		claim(ctx, "data", nil)
		_, home = run(ctx, "data", "echo before >/data/file")
		out, node := run(ctx, "data", "cat /data/file")
		Expect(out).To(Equal("before\n"))
		Expect(node).To(Equal(home))
	})

	It("expands a volume while a pod uses it", func(ctx SpecContext) {
		c.RunPod(ctx, ns, harness.ClaimPod("holder", "", "data", harness.Idle(busybox)))
		claims := c.Client.CoreV1().PersistentVolumeClaims(ns)
		patch := `{"spec": {"resources": {"requests": {"storage": "` + expanded + `"}}}}`
		_, err := claims.Patch(ctx, "data", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, func(ctx context.Context) (string, error) {
			got, err := claims.Get(ctx, "data", metav1.GetOptions{})
			size := got.Status.Capacity[corev1.ResourceStorage]
			return size.String(), err
		}).WithTimeout(harness.PodTimeout).Should(Equal(expanded))
		c.DeletePod(ctx, ns, "holder")
	})

	It("restores a snapshot, and clones a volume, on the node that has them", harness.Change, func(ctx SpecContext) {
		snapshot := fmt.Sprintf(`{"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot", "metadata": {"name": "snapshot", "namespace": %q},
			"spec": {"source": {"persistentVolumeClaimName": "data"}}}`, ns)
		r := c.RunIn(ctx, strings.NewReader(snapshot), "kubectl", "--cluster", c.Name, "--", "create", "-f", "-")
		Expect(r.Code).To(BeZero(), r.String())
		c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "wait", "-n", ns, "volumesnapshot/snapshot", "--for=jsonpath={.status.readyToUse}=true", "--timeout=2m")
		run(ctx, "data", "echo after >/data/file")
		group := "snapshot.storage.k8s.io"
		claim(ctx, "restored", &corev1.TypedObjectReference{APIGroup: &group, Kind: "VolumeSnapshot", Name: "snapshot"})
		claim(ctx, "clone", &corev1.TypedObjectReference{Kind: "PersistentVolumeClaim", Name: "data"})
		for of, want := range map[string]string{"restored": "before\n", "clone": "after\n"} {
			out, node := run(ctx, of, "cat /data/file")
			Expect(out).To(Equal(want), of)
			Expect(node).To(Equal(home), of)
		}
	})

	It("is not uninstalled while a snapshot exists", func(ctx SpecContext) {
		r := c.Run(ctx, "addon", "uninstall", "--cluster", c.Name, name, "snapshot-controller")
		Expect(r.Code).To(Equal(4), r.String())
		Expect(r.Stderr).To(ContainSubstring("in use by VolumeSnapshot " + ns + "/snapshot"))
		out, _ := run(ctx, "restored", "cat /data/file")
		Expect(out).To(Equal("before\n"))
	})

	It("removes the data of deleted PVCs and snapshots", harness.Change, func(ctx SpecContext) {
		c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "delete", "-n", ns, "volumesnapshot,pvc", "--all", "--timeout=2m")
		Eventually(ctx, func(ctx context.Context) string {
			return c.MustExec(ctx, home, "find", "/var/lib/csi-local", "-mindepth", "2")
		}).WithTimeout(harness.PodTimeout).Should(BeEmpty())
	})
})
