package snapshots_test

import (
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("Restoring a snapshot that lacks a stopped node keeps that node's volumes, and says so", func(ctx SpecContext) {
	c := create(ctx, harness.New(), "--nodes", "2")
	worker := c.Name + "-worker-1"
	must(c.Client.CoreV1().PersistentVolumeClaims("default").Create(ctx, harness.Claim("data"), metav1.CreateOptions{}))
	pod := harness.ClaimPod("store", "", "data", harness.Idle(c.Image(ctx, "busybox")))
	pod.Spec.NodeSelector = map[string]string{"kubernetes.io/hostname": worker}
	c.RunPod(ctx, "default", pod)
	Expect(c.PodExec(ctx, "default", "store", "sh", "-c", "echo precious >/data/file")).To(succeed())

	c.Must(ctx, "node", "stop", worker)
	file := filepath.Join(GinkgoT().TempDir(), "failed.kluster")
	api := must(kluster.Connect(ctx, kluster.Options{Program: c.Bin, Log: GinkgoWriter}))
	must(api.Open(ctx, c.Name)).KeepFailed(ctx, failedTest{GinkgoT()}, kluster.SnapshotOptions{To: file})
	r := c.Must(ctx, "snapshot", "restore", file, "--cluster", c.Name)

	Expect(c.MustExec(ctx, worker, "sh", "-c", "cat /var/local-path-provisioner/*/file")).To(Equal("precious\n"))
	Expect(r.Stderr).To(And(ContainSubstring("the snapshot has no volumes of "+worker), MatchRegexp(`left volume \S+_default_data on `+worker)))
}, inTime)
