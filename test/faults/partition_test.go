package faults_test

import (
	"context"
	"fmt"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// canTalk checks whether each of two nodes can reach the other's kubelet. A one-way partition makes
// both requests fail, because a TCP handshake needs both directions.
func canTalk(ctx context.Context, a, b string, want bool) {
	GinkgoHelper()
	for _, pair := range [][2]string{{a, b}, {b, a}} {
		Eventually(ctx, answers).WithArguments(pair[0], pair[1]).WithTimeout(late).Should(Equal(want), "request from %s to %s", pair[0], pair[1])
	}
}

var _ = Describe("A partition", Serial, func() {
	It("cuts a node off from all others", harness.Change, func(ctx SpecContext) {
		canTalk(ctx, worker(1), worker(2), true)
		a := begin(ctx, "partition", "worker-1", "--for", "10m")
		Expect(list(ctx)).To(ConsistOf(HaveField("ID", a.ID)))
		canTalk(ctx, worker(1), worker(2), false)
		Expect(answers(ctx, worker(2), controlPlane())).To(BeTrue(), "the others are not cut off")
		Expect(c.Exec(ctx, worker(1), "true").Code).To(Equal(0), "the host still reaches it")
		c.Must(ctx, "fault", "clear", a.ID, "--cluster", c.Name)
		canTalk(ctx, worker(1), worker(2), true)
		nothingInside(ctx)
	})

	It("is undone on expiry when kluster is killed", func(ctx SpecContext) {
		p, err := c.Start(ctx, nil, "fault", "partition", "worker-1", "--cluster", c.Name, "--for", "6s")
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, answers).WithArguments(worker(2), worker(1)).WithTimeout(late).Should(BeFalse())
		Expect(p.Signal(syscall.SIGKILL)).To(Succeed())
		p.Wait()
		Eventually(ctx, answers).WithArguments(worker(2), worker(1)).WithTimeout(late).WithPolling(100 * time.Millisecond).Should(BeTrue())
		Eventually(ctx, list).WithTimeout(late).Should(BeEmpty())
		nothingInside(ctx)
	})

	for direction, cut := range map[string][2]string{"in": {"saddr", "arrival"}, "out": {"daddr", "leaving"}} {
		It("blocks one direction: "+direction, func(ctx SpecContext) {
			began := dropped(ctx, worker(1))
			Expect(began).To(BeZero())
			begin(ctx, "partition", "worker-1", "--from", "worker-2", "--direction", direction, "--for", "5m")
			canTalk(ctx, worker(1), worker(2), false)
			Expect(answers(ctx, worker(1), controlPlane())).To(BeTrue(), "only worker-2 is on the other side")
			rules := c.MustExec(ctx, worker(1), "nft", "list", "ruleset")
			Expect(rules).To(ContainSubstring("chain " + cut[1]))
			// UDP needs no handshake, so datagrams still pass in the direction that is not blocked.
			Expect(datagram(ctx, worker(1), worker(2))).To(Equal(direction == "in"))
			Expect(datagram(ctx, worker(2), worker(1))).To(Equal(direction == "out"))
			Expect(dropped(ctx, worker(1))).To(BeNumerically(">", 0))
		})
	}

	It("also blocks pod traffic and established connections", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		pods := c.DeployEverywhere(ctx, ns, harness.DaemonSet("web", harness.Web(c.Image(ctx, "agnhost"))))
		asks := func(ctx context.Context) bool {
			return c.Exec(ctx, worker(1), "curl", "-sS", "--noproxy", "*", "-m", "2",
				fmt.Sprintf("http://%s:%d/hostname", pods[worker(2)].Status.PodIP, harness.WebPort)).Code == 0
		}
		Eventually(ctx, asks).WithTimeout(late).Should(BeTrue())
		// Keep one connection open by sending a request every half second.
		slow := fmt.Sprintf("for i in $(seq 60); do printf 'GET /hostname HTTP/1.1\\r\\nHost: x\\r\\n\\r\\n'; sleep 0.5; done | timeout 60 socat - TCP:%s:%d > /tmp/answers",
			pods[worker(2)].Status.PodIP, harness.WebPort)
		c.MustExec(ctx, worker(1), "systemd-run", "--collect", "--unit=it-slow", "sh", "-c", slow)
		DeferCleanup(c.Exec, worker(1), "systemctl", "stop", "it-slow")
		count := func(ctx context.Context) string {
			return c.MustExec(ctx, worker(1), "grep", "-c", "HTTP/1.1", "/tmp/answers")
		}
		Eventually(ctx, count).WithTimeout(late).ShouldNot(Equal("0\n"))

		a := begin(ctx, "partition", "worker-1", "--for", "5m")
		Expect(asks(ctx)).To(BeFalse(), "pods")
		then := count(ctx)
		Consistently(ctx, count).WithTimeout(3*time.Second).Should(Equal(then), "an established connection")
		c.Must(ctx, "fault", "clear", a.ID, "--cluster", c.Name)
		Eventually(ctx, asks).WithTimeout(late).Should(BeTrue())
		Eventually(ctx, count).WithTimeout(late).ShouldNot(Equal(then), "the connection resumes")
	})

	It("cuts the load balancer off", func(ctx SpecContext) {
		begin(ctx, "partition", "lb", "--for", "5m")
		Eventually(ctx, askAPI).WithTimeout(time.Minute).ShouldNot(Succeed(), "no API from the host")
		canTalk(ctx, worker(1), controlPlane(), true)
		clearAll(ctx)
		Eventually(ctx, askAPI).WithTimeout(time.Minute).Should(Succeed())
	})

	It("ends when the node restarts", func(ctx SpecContext) {
		begin(ctx, "partition", "worker-1", "--for", "5m")
		canTalk(ctx, worker(1), worker(2), false)
		Expect(engine(ctx).Restart(ctx, worker(1))).To(Succeed())
		c.AwaitNodes(ctx, engine(ctx), 3*time.Minute)
		canTalk(ctx, worker(1), worker(2), true)
		Expect(list(ctx)).To(BeEmpty())
	})
})

// nothingInside checks that no fault has left anything behind in worker 1.
func nothingInside(ctx context.Context) {
	GinkgoHelper()
	Expect(c.MustExec(ctx, worker(1), "nft", "list", "tables")).NotTo(ContainSubstring("kluster_fault"))
	Expect(c.MustExec(ctx, worker(1), "ls", "/run/kluster/faults")).To(Equal("lock\n"))
	Eventually(ctx, c.MustExec).WithArguments(worker(1), "systemctl", "list-units", "--all", "--plain", "kluster-undo-*", "kluster-fault-*").
		WithTimeout(late).ShouldNot(ContainSubstring("kluster-"))
}

// dropped returns the number of packets that fault rules have dropped in a node.
func dropped(ctx context.Context, node string) (packets int) {
	GinkgoHelper()
	text := c.MustExec(ctx, node, "sh", "-c", "nft list ruleset | awk '/table /{ours = /kluster_fault/} ours && /counter packets/{for (i = 1; i < NF; i++) if ($i == \"packets\") n += $(i+1)} END {print n+0}'")
	_, err := fmt.Sscan(text, &packets)
	Expect(err).NotTo(HaveOccurred(), text)
	return packets
}

// datagram reports whether a UDP datagram from one node reaches another.
func datagram(ctx context.Context, from, to string) bool {
	GinkgoHelper()
	c.MustExec(ctx, to, "systemd-run", "--quiet", "--collect", "--unit=it-listen", "sh", "-c", "rm -f /tmp/heard; exec timeout 30 socat -u UDP-RECV:47123 CREATE:/tmp/heard")
	defer c.Exec(ctx, to, "systemctl", "stop", "it-listen")
	Eventually(ctx, c.MustExec).WithArguments(to, "ss", "-lun").WithTimeout(late).Should(ContainSubstring(":47123"))
	c.Exec(ctx, from, "sh", "-c", "echo word | socat -u - UDP:"+address(to)+":47123")
	// There is no need to wait: both nodes run on the same host, so delivery is immediate.
	return c.Exec(ctx, to, "cat", "/tmp/heard").Stdout == "word\n"
}
