package snapshots_test

import (
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("A cluster that is created from a snapshot has its objects and the data of its PVCs", func(ctx SpecContext) {
	c := harness.Lease(ctx, 1)
	busybox := c.Image(ctx, "busybox")
	claim := must(c.Client.CoreV1().PersistentVolumeClaims("default").Create(ctx, harness.Claim("data"), metav1.CreateOptions{}))
	c.RunPod(ctx, "default", harness.ClaimPod("store", "", "data", harness.Idle(busybox)))
	Expect(c.PodExec(ctx, "default", "store", "sh", "-c", "echo saved >/data/file")).To(succeed())
	file := filepath.Join(GinkgoT().TempDir(), "s.kluster")
	save(ctx, c, "--to", file)
	Expect(c.PodExec(ctx, "default", "store", "sh", "-c", "echo later >/data/file")).To(succeed(), "the pod should run after the save")

	restored := create(ctx, harness.New(), "--from", file)

	Expect(restored.Client.CoreV1().PersistentVolumeClaims("default").Get(ctx, "data", metav1.GetOptions{})).To(HaveField("UID", claim.UID))
	Expect(restored.PodExec(ctx, "default", "store", "cat", "/data/file")).To(HaveField("Stdout", "saved\n"))
}, inTime)
