package ha_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// shutdown is a way in which all machines go down.
type shutdown struct {
	how   string
	there func(ctx SpecContext, e *harness.Engine) // takes the cluster down and starts its recovery
}

var _ = Describe("A cluster that goes down completely", Serial, func() {
	for _, away := range harness.Sample("shutdowns", 3, []shutdown{
		{"restarted by Docker, all containers at once", func(ctx SpecContext, e *harness.Engine) {
			eachMachine(ctx, e, e.Restart)
		}},
		{"stopped and started", func(ctx SpecContext, _ *harness.Engine) {
			c.Must(ctx, "stop", c.Name)
			Expect(statusOf(ctx)).To(Equal("stopped"))
			c.Must(ctx, "start", c.Name)
		}},
		{"restarted", func(ctx SpecContext, _ *harness.Engine) { c.Must(ctx, "restart", c.Name) }},
		{"stopped by Docker, and started", func(ctx SpecContext, e *harness.Engine) {
			eachMachine(ctx, e, e.Stop)
			c.Must(ctx, "start", c.Name)
		}},
		{"killed (SIGKILL), and started", func(ctx SpecContext, e *harness.Engine) {
			eachMachine(ctx, e, e.Kill)
			Expect(statusOf(ctx)).To(Equal("stopped"))
			c.Must(ctx, "start", c.Name)
		}},
		{"crashed by killing PID 1 in all containers at once", func(ctx SpecContext, e *harness.Engine) {
			eachMachine(ctx, e, func(ctx context.Context, name string) error { return crash(ctx, e, name) })
		}},
		{"paused, and stopped and started", func(ctx SpecContext, _ *harness.Engine) {
			c.Must(ctx, "pause", c.Name)
			c.Must(ctx, "stop", c.Name)
			c.Must(ctx, "start", c.Name)
		}},
	}) {
		It("keeps its data, addresses and ports after it is "+away.how, func(ctx SpecContext) {
			e := engine(ctx)
			ns := c.Namespace(ctx)
			c.Deploy(ctx, ns, harness.Deployment("web", nodes, harness.Web(c.Image(ctx, "agnhost"))))
			before := places(ctx, e)
			w := harness.StartCounter(ctx, c)

			began := time.Now()
			away.there(ctx, e)
			awaitWhole(ctx, e)
			report("total recovery time", time.Since(began))

			Expect(places(ctx, e)).To(Equal(before), "addresses and ports")
			Expect(statusOf(ctx)).To(Equal("running"))
			w.AwaitMore(ctx, 20, time.Minute)
			w.Verify(ctx, "during the restart")
			serves(ctx, ns)
		})
	}
})

var _ = Describe("A cluster that is paused", Serial, func() {
	It("continues where it left off", func(ctx SpecContext) {
		e := engine(ctx)
		ns := c.Namespace(ctx)
		c.Deploy(ctx, ns, harness.Deployment("web", nodes, harness.Web(c.Image(ctx, "agnhost"))))
		before, pods := started(ctx, e), containersOf(ctx, ns)
		w := harness.StartCounter(ctx, c)
		history := transitions(ctx)

		c.Must(ctx, "pause", c.Name)
		Expect(statusOf(ctx)).To(Equal("paused"))
		still := w.Acknowledged()
		// This outlasts every Lease, and the node controller's grace period of 50 seconds.
		Consistently(ctx, w.Acknowledged).WithTimeout(time.Minute).Should(Equal(still))
		began := time.Now()
		c.Must(ctx, "resume", c.Name)
		report("from resume to ready", time.Since(began))

		w.AwaitMore(ctx, 20, time.Minute)
		w.Verify(ctx, "during the restart")
		Expect(started(ctx, e)).To(Equal(before), "no node should restart")
		Expect(containersOf(ctx, ns)).To(Equal(pods), "no container should restart")
		serves(ctx, ns)
		Consistently(ctx, transitions).WithTimeout(15 * time.Second).WithPolling(time.Second).Should(Equal(history))
	})
})

// transitions returns the leaders of the control plane, and the events that mark a node as lost.
func transitions(ctx context.Context) string {
	GinkgoHelper()
	get := func(args ...string) string {
		return c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--", "get"}, args...)...).Stdout
	}
	return get("-n", "kube-system", "lease/kube-controller-manager", "lease/kube-scheduler", "-o", "jsonpath={..holderIdentity}") +
		get("events", "-A", "--field-selector", "reason=NodeNotReady,source=node-controller", "-o", "name")
}

// eachMachine applies a function to all of the cluster's containers concurrently.
func eachMachine(ctx context.Context, e *harness.Engine, do func(ctx context.Context, name string) error) {
	GinkgoHelper()
	list := machines(ctx, e)
	Expect(list).To(HaveLen(nodes + 1))
	g, doing := errgroup.WithContext(ctx)
	for _, found := range list {
		g.Go(func() error { return do(doing, found.Name) })
	}
	Expect(g.Wait()).To(Succeed())
}

// machines returns the nodes and the load balancer. A leased cluster may also have the registry of
// an earlier e2e run.
func machines(ctx context.Context, e *harness.Engine) []harness.Container {
	GinkgoHelper()
	list, err := e.Containers(ctx, c.Name)
	Expect(err).NotTo(HaveOccurred())
	return slices.DeleteFunc(list, func(m harness.Container) bool { return m.Role == nodespec.RoleRegistry })
}

// statusOf returns the cluster status that kluster reports.
func statusOf(ctx context.Context) string {
	GinkgoHelper()
	var list []struct{ Name, State string }
	c.Must(ctx, "get", "clusters", "-o", "json").Decode(&list)
	for _, found := range list {
		if found.Name == c.Name {
			return found.State
		}
	}
	return "not there"
}

// serves checks that every pod of the workload exists and responds.
func serves(ctx context.Context, ns string) {
	GinkgoHelper()
	c.AwaitDeployment(ctx, ns, "web")
	for _, p := range c.Pods(ctx, ns, "web") {
		Eventually(ctx, func(ctx context.Context) harness.Result {
			return c.Exec(ctx, p.Spec.NodeName, "curl", "-sS", "--noproxy", "*", "-m", "5",
				fmt.Sprintf("http://%s:%d/hostname", podIP(ctx, ns, p.Name), harness.WebPort))
		}).WithTimeout(2*time.Minute).Should(HaveField("Stdout", p.Name), "the workload should still respond")
	}
}

// started returns the start time of each of the cluster's containers.
func started(ctx context.Context, e *harness.Engine) map[string]time.Time {
	GinkgoHelper()
	list := machines(ctx, e)
	out := map[string]time.Time{}
	for _, found := range list {
		out[found.Name] = found.Started
	}
	return out
}

// containersOf returns a workload's containers, keyed by pod. A restart replaces the containers.
func containersOf(ctx context.Context, ns string) map[string]string {
	GinkgoHelper()
	out := map[string]string{}
	for _, p := range c.Pods(ctx, ns, "web") {
		for _, s := range p.Status.ContainerStatuses {
			out[p.Name] += s.ContainerID + " "
		}
	}
	return out
}

// places returns the fixed IP address and the published ports of every container.
func places(ctx context.Context, e *harness.Engine) map[string]string {
	GinkgoHelper()
	list := machines(ctx, e)
	out := map[string]string{}
	for _, found := range list {
		out[found.Name] = fmt.Sprintf("%s %v", found.Address, found.Ports)
		if found.Name == loadBalancer() {
			out[found.Name] = fmt.Sprint(found.Ports) // this container has no fixed address
		}
	}
	return out
}

// podIP returns a pod's current IP address, which may change when its node restarts.
func podIP(ctx context.Context, ns, name string) string {
	for _, p := range c.Pods(ctx, ns, "web") {
		if p.Name == name {
			return p.Status.PodIP
		}
	}
	return ""
}
