package hostfailures_test

import (
	"context"
	"fmt"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// often returns the number of times to repeat each restart.
func often() int { return harness.Repetitions(1, 10) }

var _ = Describe("A cluster of three control planes", harness.Timed, Ordered, ContinueOnFailure, Serial, func() {
	var (
		room *harness.Room
		k    *harness.Kluster
		c    *harness.Cluster
		ns   string
	)

	BeforeAll(func(ctx SpecContext) {
		room = harness.NewRoom(ctx)
		k = kluster(room)
		k.Must(ctx, "build", "node-image")
		k.Must(ctx, "create", "--name", "races", "--nodes", "3")
		var err error
		c, err = room.Connect(k, "races")
		Expect(err).NotTo(HaveOccurred())
		ns = "kept"
		_, err = c.Client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ns}}, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		c.Deploy(ctx, ns, harness.Deployment("web", 3, harness.Web(c.Image(ctx, "agnhost"))))
	}, NodeTimeout(loadTimeout))

	JustAfterEach(func() { explain(k, room, "races") })

	// places returns the fixed IP address and the published ports of each of the cluster's
	// containers.
	places := func(ctx context.Context) map[string]string {
		GinkgoHelper()
		list, err := room.Engine().Containers(ctx, "races")
		Expect(err).NotTo(HaveOccurred())
		out := map[string]string{}
		for _, m := range list {
			out[m.Name] = fmt.Sprint(m.Ports)
			if m.Name != "races-lb" { // the load balancer has no fixed address
				out[m.Name] += " " + m.Address
			}
		}
		return out
	}

	// again restarts the cluster repeatedly and measures each recovery. The restart callback
	// returns the time at which recovery began. Data written before a restart must survive it.
	again := func(ctx SpecContext, what string, restart func(i int) time.Time) {
		GinkgoHelper()
		k.Must(ctx, "start", "races") // a failed spec may have left the cluster stopped
		before := places(ctx)
		Expect(before).To(HaveLen(4))
		var took seconds
		DeferCleanup(func() { report(what, took) })
		for i := range often() {
			mark := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "before-"}}
			mark, err := c.Client.CoreV1().ConfigMaps(ns).Create(ctx, mark, metav1.CreateOptions{})
			Expect(err).NotTo(HaveOccurred())
			began := restart(i)
			c.AwaitNodes(ctx, room.Engine(), recovery)
			took = append(took, time.Since(began).Seconds())
			_, err = c.Client.CoreV1().ConfigMaps(ns).Get(ctx, mark.Name, metav1.GetOptions{})
			Expect(err).NotTo(HaveOccurred(), "earlier writes should survive")
			Expect(places(ctx)).To(Equal(before), "addresses and ports")
		}
		c.AwaitDeployment(ctx, ns, "web")
		harness.WithinLimit("slowest recovery", took.longest(), soon)
	}

	restartEngine := func(ctx SpecContext, signal string) func(int) time.Time {
		return func(int) time.Time {
			room.EndEngine(ctx, signal)
			began := time.Now()
			room.StartEngine(ctx)
			return began
		}
	}

	It("recovers automatically after Docker is stopped and started", func(ctx SpecContext) {
		again(ctx, "from the start of the engine, which was ended (SIGTERM), to all nodes Ready", restartEngine(ctx, "TERM"))
	}, NodeTimeout(20*time.Minute))

	It("recovers automatically after Docker is killed and started", func(ctx SpecContext) {
		again(ctx, "from the start of the engine, which was killed (SIGKILL), to all nodes Ready", restartEngine(ctx, "KILL"))
	}, NodeTimeout(20*time.Minute))

	It("stays stopped after kluster stop when Docker is restarted or killed", func(ctx SpecContext) {
		k.Must(ctx, "start", "races")
		Expect(room.Engine().Kill(ctx, "races-lb")).To(Succeed()) // this container is already down when "kluster stop" runs
		k.Must(ctx, "stop", "races")
		for _, signal := range []string{"TERM", "KILL"} {
			restartEngine(ctx, signal)(0)
			list, err := room.Engine().Containers(ctx, "races")
			Expect(err).NotTo(HaveOccurred())
			Expect(list).To(HaveLen(4))
			Expect(list).To(HaveEach(HaveField("Running", false)), signal)
		}
		k.Must(ctx, "start", "races")
	}, NodeTimeout(20*time.Minute))

	It("recovers automatically after a host reboot", func(ctx SpecContext) {
		again(ctx, "from the start of the engine, after a reboot, to all nodes Ready", func(int) time.Time {
			reboot(ctx, room)
			began := time.Now()
			room.StartEngine(ctx)
			// Reconnect, because the old client does not survive a reboot.
			var err error
			c, err = room.Connect(k, "races")
			Expect(err).NotTo(HaveOccurred())
			return began
		})
	}, NodeTimeout(20*time.Minute))

	It("keeps running while Docker restarts with live-restore", func(ctx SpecContext) {
		Expect(os.WriteFile(room.Path("daemon.json"), []byte(`{"live-restore": true}`), 0o600)).To(Succeed())
		restartEngine(ctx, "TERM")(0) // the engine reads daemon.json at startup
		c.AwaitNodes(ctx, room.Engine(), recovery)
		starts := func() map[string]time.Time {
			list, err := room.Engine().Containers(ctx, "races")
			Expect(err).NotTo(HaveOccurred())
			out := map[string]time.Time{}
			for _, m := range list {
				out[m.Name] = m.Started
			}
			return out
		}
		before := starts()
		var took seconds
		for range often() {
			began := restartEngine(ctx, "TERM")(0)
			Eventually(ctx, c.NotReady).WithTimeout(recovery).Should(BeEmpty())
			took = append(took, time.Since(began).Seconds())
			Expect(starts()).To(Equal(before), "no container was started")
		}
		report("time until the API responds after a Docker restart with live-restore", took)
	}, NodeTimeout(20*time.Minute))
})

var _ = Describe("A create", Serial, func() {
	var (
		room *harness.Room
		k    *harness.Kluster
	)

	BeforeEach(func(ctx SpecContext) {
		room = harness.NewRoom(ctx)
		k = kluster(room)
		k.Must(ctx, "build", "node-image")
	}, NodeTimeout(loadTimeout))

	// works checks that the cluster is usable after "kluster create" has reported it as ready.
	works := func(ctx SpecContext) {
		GinkgoHelper()
		c, err := room.Connect(k, "races")
		Expect(err).NotTo(HaveOccurred())
		c.AwaitNodes(ctx, room.Engine(), recovery)
		c.Deploy(ctx, "default", harness.Deployment("web", 3, harness.Web(c.Image(ctx, "agnhost"))))
		k.Must(ctx, "delete", "races")
	}

	for _, signal := range harness.Sample("signals", 1, []string{"TERM", "KILL"}) {
		// Nodes restart with the engine, so "kluster create" may continue if it sent no request
		// during the restart. It must report its result accurately either way.
		It("succeeds or leaves nothing behind when Docker restarts (SIG"+signal+")", func(ctx SpecContext) {
			p, err := k.Start(ctx, nil, "create", "--name", "races", "--nodes", "3")
			Expect(err).NotTo(HaveOccurred())
			Eventually(ctx, func(ctx context.Context) ([]harness.Container, error) {
				return room.Engine().Containers(ctx, "races")
			}).WithTimeout(recovery).WithPolling(50 * time.Millisecond).Should(ContainElement(HaveField("Running", true)))
			room.EndEngine(ctx, signal)
			room.StartEngine(ctx)
			r := p.Wait()
			AddReportEntry("exit status of create", fmt.Sprint(r.Code))
			if r.Code == 0 {
				works(ctx)
			} else {
				Expect(k.Kubeconfig).NotTo(BeAnExistingFile())
			}
			Expect(room.Engine().Leftovers(ctx, "races")).To(BeEmpty(), r.String())
			k.Must(ctx, "create", "--name", "races", "--nodes", "1")
		}, NodeTimeout(loadTimeout))
	}
})
