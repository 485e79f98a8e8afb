package ha_test

import (
	"fmt"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("Open exec sessions survive a stall of all API servers", Serial, func(ctx SpecContext) {
	ns := c.Namespace(ctx)
	c.RunPod(ctx, ns, harness.Pod("quiet", controlPlane(1), harness.Command(c.Image(ctx, "busybox"), "sleep", "3600")))
	var sessions []*harness.Process
	for i := range 2 * nodes { // the load balancer spreads them over all servers
		script := fmt.Sprintf("touch /dev/shm/%d; until [ -e /dev/shm/end ]; do sleep 1; done; echo survived", i)
		session, err := c.Start(ctx, nil, "kubectl", "--cluster", c.Name, "--",
			"exec", "-n", ns, "quiet", "--", "sh", "-c", script)
		Expect(err).NotTo(HaveOccurred())
		sessions = append(sessions, session)
		Eventually(ctx, c.PodExec).WithArguments(ns, "quiet", "ls", fmt.Sprint("/dev/shm/", i)).
			WithTimeout(recovery).Should(HaveField("Code", 0))
	}

	By("freezing the servers, and thawing them a second apart")
	// The nodes share a clock, so a slow "docker exec" does not move these moments apart.
	const freeze = `await() { until [ "$(date +%s)" -ge "$1" ]; do sleep 0.1; done; }
		await "$0"; pkill -STOP kube-apiserver
		await "$1"; pkill -CONT kube-apiserver`
	start := time.Now().Add(5 * time.Second).Unix()
	firstThaw := start + 8
	var frozen sync.WaitGroup
	for i := range nodes {
		frozen.Go(func() {
			defer GinkgoRecover()
			c.MustExec(ctx, controlPlane(i+1), "sh", "-ec", freeze, fmt.Sprint(start), fmt.Sprint(firstThaw+int64(i)))
		})
	}
	frozen.Wait()

	Eventually(ctx, c.PodExec).WithArguments(ns, "quiet", "touch", "/dev/shm/end").
		WithTimeout(recovery).Should(HaveField("Code", 0))
	for _, session := range sessions {
		Expect(session.Wait()).To(HaveField("Stdout", "survived\n"))
	}
})
