package chaos_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"al.essio.dev/pkg/shellescape"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// experiment is the state of a running row.
type experiment struct {
	*Recorder
	row     row
	engine  *harness.Engine
	etcd    *etcdWatch
	watched *nodeWatch
	pods    *podWatch
	outside *outside
	// cluster is the cluster under test, with a short client timeout.
	cluster *harness.Cluster
	ns      string // namespace of the pods that must keep running
	// started is the "kluster node start" process that ends the fault, if the row uses one.
	started *harness.Process
	targets []string
	// These times use the Recorder's clock. In order, they record when the fault was requested,
	// took effect, was undone on the first node and was undone on the last node, when the cluster
	// had recovered, and when the clients stopped.
	begun, holds, undone, last, whole, ended time.Duration
}

// run runs a row: it starts clients on a healthy cluster, injects and undoes the fault, waits for
// recovery, and evaluates the results.
func (r row) run(ctx SpecContext) {
	r.claim(ctx)
	x := r.prepare(ctx)
	before, had := podsOf(ctx, c), belongings(ctx, x.engine)
	stop := x.start(ctx)
	peace(ctx)

	x.begun = x.Now()
	began := time.Now()
	x.begin(ctx)
	x.holds = x.Now()
	looked := x.lookAround(ctx)
	x.await(ctx)
	result := Row{Name: r.name, Runtime: runtime, Balancer: apiBalancer, Fault: r.fault.String(), Targets: x.targets, At: began.UTC().Round(time.Second)}
	x.awaitWhole(ctx, &result)
	peace(ctx)
	x.ended = x.Now()
	stop()

	looked.Wait()
	result.Restarted = restartedPods(before, podsOf(ctx, c), x.spared)
	result.Outside = x.outside.last(ctx)
	result.Left = beyond(had, belongings(ctx, x.engine))
	result.Said = x.complaint(ctx)
	verdict := x.measure(ctx, &result)
	result = result.Judge(r.within...)
	publish(ctx, x.engine, result)
	x.judge(ctx, verdict, result)
}

// lookAround checks the host and the neighbour cluster while the fault is active.
func (x *experiment) lookAround(ctx context.Context) *sync.WaitGroup {
	looked := &sync.WaitGroup{}
	looked.Go(func() { x.outside.check(ctx) })
	return looked
}

// await waits for the fault's duration, and then ends the fault unless kluster ends it
// automatically.
func (x *experiment) await(ctx context.Context) {
	GinkgoHelper()
	switch {
	case x.row.lasts == 0:
		x.undone, x.last = x.begun, x.begun
	case x.row.starts:
		pass(ctx, x.row.lasts)
		x.undone = x.Now()
		x.last = x.undone
		started, err := c.Start(ctx, nil, append([]string{"node", "start", "--cluster", c.Name}, x.targets...)...)
		Expect(err).NotTo(HaveOccurred())
		x.started = started
	default:
		pass(ctx, x.last-x.Now())
	}
}

// spared reports whether a pod must be unaffected by the fault. Pods of earlier rows may still be
// terminating.
func (x *experiment) spared(p pod) bool {
	ns, _, _ := strings.Cut(p.name, "/")
	return x.row.spares(x.targets, p) && (ns == x.ns || !strings.HasPrefix(ns, "it-"))
}

// prepare checks that the cluster is healthy, and starts the workload and the watchers.
func (r row) prepare(ctx SpecContext) *experiment {
	GinkgoHelper()
	x := &experiment{row: r, engine: harness.SpecEngine(ctx)}
	client, err := newEtcdClient(ctx, x.engine, controlPlane(1))
	Expect(err).NotTo(HaveOccurred())
	x.etcd = &etcdWatch{client: client, addresses: x.addresses(ctx), leaders: map[uint64]map[string]bool{}}
	x.watched = &nodeWatch{first: map[string]time.Time{}}
	for _, r := range x.routes() {
		cfg := rest.CopyConfig(r.config)
		cfg.Timeout = time.Second
		api, err := kubernetes.NewForConfig(cfg)
		Expect(err).NotTo(HaveOccurred())
		x.watched.apis = append(x.watched.apis, api)
	}
	quick := *c
	x.cluster, quick.Client = &quick, x.watched.apis[0]
	Eventually(ctx, x.unfit).WithArguments(time.Time{}, []string(nil)).WithTimeout(recovery).Should(BeEmpty(), "the cluster should be healthy")
	x.targets = r.on(ctx, x)
	x.ns = c.Namespace(ctx)
	x.pods = watchPods(workload(ctx, x.ns, frontPort(slices.Index(names(), r.name))))
	x.outside = lookOutside(ctx, x.engine)
	return x
}

// addresses returns the IP addresses of the control plane nodes.
func (x *experiment) addresses(ctx context.Context) map[string]string {
	GinkgoHelper()
	found := map[string]string{}
	for _, name := range controlPlanes() {
		machine, err := x.engine.Inspect(ctx, name)
		Expect(err).NotTo(HaveOccurred())
		found[name] = machine.Address
	}
	return found
}

// routes returns a direct route to each control plane node, and as many routes through the load
// balancer, so that the load balancer sends clients to every node.
func (x *experiment) routes() []route {
	var all []route
	for range nodes {
		all = append(all, route{name: LoadBalancer, config: c.Config})
	}
	for _, name := range controlPlanes() {
		all = append(all, direct(name, x.etcd.addresses[name]))
	}
	return all
}

// start starts the clients and watchers, and returns a function that stops them.
func (x *experiment) start(ctx context.Context) (stop func()) {
	GinkgoHelper()
	recorder, end := startTraffic(ctx, x.routes())
	x.Recorder = recorder
	x.pods.now, x.outside.now = x.Now, x.Now
	watching, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	all.Go(func() { x.etcd.run(watching) })
	all.Go(func() { x.watched.run(watching) })
	all.Go(func() { x.pods.run(watching) })
	all.Go(func() { x.outside.run(watching) })
	stop = sync.OnceFunc(func() { end(); cancel(); all.Wait() })
	DeferCleanup(stop)
	return stop
}

// peace lets the clients run without a fault.
func peace(ctx context.Context) {
	GinkgoHelper()
	pass(ctx, steady())
}

func pass(ctx context.Context, d time.Duration) {
	GinkgoHelper()
	select {
	case <-ctx.Done():
		Fail(context.Cause(ctx).Error())
	case <-time.After(d):
	}
}

// unfit lists the cluster's problems: nodes that are not Ready, affected nodes that have not
// renewed their lease since the given time, and unhealthy etcd members.
func (x *experiment) unfit(ctx context.Context, since time.Time, touched []string) ([]string, error) {
	missing, err := x.cluster.NotReady(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range touched {
		lease, err := x.cluster.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return nil, err
		}
		if !renewed(lease, since) {
			missing = append(missing, name+" has not been heard of since")
		}
	}
	if why := x.etcd.unfit(ctx); why != "" {
		missing = append(missing, why)
	}
	return missing, nil
}

func renewed(lease *coordinationv1.Lease, since time.Time) bool {
	return lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(since)
}

// awaitWhole waits until the cluster has fully recovered, and records the recovery times.
func (x *experiment) awaitWhole(ctx context.Context, result *Row) {
	GinkgoHelper()
	since := time.Now().Add(x.last - x.Now())
	touched := slices.DeleteFunc(slices.Clone(x.targets), func(name string) bool { return name == loadBalancer() })
	Eventually(ctx, x.unfit).WithArguments(since, touched).WithTimeout(recovery).Should(BeEmpty(), "the cluster should be healthy")
	ready := x.Now()
	Eventually(ctx, x.silent).WithTimeout(recovery).Should(BeEmpty(), "every API endpoint should acknowledge writes")
	if x.row.lasts > 0 {
		result.Lasted = In(x.undone - x.begun)
	}
	x.whole = x.Now()
	result.Ready, result.Whole = In(ready-x.last), In(x.whole-x.last)
	if x.started != nil {
		r := x.started.Wait()
		Expect(r.Code).To(BeZero(), r.String())
		took := In(r.Took)
		result.Started = &took
	}
}

// silent returns the routes that have acknowledged no write since the fault was undone.
func (x *experiment) silent(ctx context.Context) (none []string) {
	ops := x.Ops()
	for _, name := range everyone(ctx, x) {
		if _, ok := FirstWrite(Via(ops, name), max(x.last, x.holds)); !ok {
			none = append(none, name)
		}
	}
	return none
}

// complaint returns the error message that the row expects in a target node's etcd log.
func (x *experiment) complaint(ctx context.Context) string {
	GinkgoHelper()
	if x.row.complains == "" {
		return ""
	}
	r, err := x.engine.Exec(ctx, x.targets[0], "sh", "-c", "grep -h "+shellescape.Quote(x.row.complains)+" /var/log/pods/kube-system_etcd-*/etcd/*.log | tail -n 1")
	Expect(err).NotTo(HaveOccurred())
	return strings.TrimSpace(r.Stdout)
}

// measure computes the row's measurements from the history.
func (x *experiment) measure(ctx context.Context, result *Row) Verdict {
	ops, all := x.Ops(), Window{To: x.ended}
	for _, name := range everyone(ctx, x) {
		way := Via(ops, name)
		t, hit := Count(way, all), Count(way, Window{From: x.begun, To: x.ended})
		result.Ways = append(result.Ways, Way{
			Name: name, Ops: t.Ops, Writes: t.Writes, Conflicts: t.Conflicts, Failed: t.Failed, Unknown: t.Unknown, Gap: In(hit.Gap),
		})
		result.Before = max(result.Before, In(Count(way, Window{To: x.begun}).Gap))
	}
	if at, ok := FirstFailure(Via(ops, LoadBalancer), x.begun); ok {
		result.Detected = since(at, x.begun)
	}
	if at, ok := FirstWrite(ops, x.undone); ok {
		result.Written = In(at - x.undone)
	}
	x.measureNodes(result)
	result.Pods = x.pods.spared(x.sparedNodes(), x.begun, x.holds, x.undone, x.whole)
	_, pause := x.outside.beats.Between(x.begun, x.ended)
	result.Neighbour = In(pause)
	if x.row.refuses != nil {
		for _, name := range x.row.refuses(ctx, x) {
			result.CutOff += Count(Via(ops, name), Window{From: x.holds, To: x.undone}).Writes
		}
	}
	terms, most := x.etcd.terms()
	result.LeaderChanges, result.MostLeaders = max(terms-1, 0), most
	verdict := Check(ops, checkLimit)
	result.Wrong = verdict.Wrong
	return verdict
}

// checkLimit is the timeout for the linearizability check, which usually takes about a second.
const checkLimit = 2 * time.Minute

func (x *experiment) measureNodes(result *Row) {
	result.NodesNotReady = []string{}
	for name, at := range x.watched.first {
		result.NodesNotReady = append(result.NodesNotReady, name)
		if s := since(x.At(at), x.begun); result.NotReady == nil || *s < *result.NotReady {
			result.NotReady = s
		}
	}
	slices.Sort(result.NodesNotReady)
}

// sparedNodes returns the nodes whose pods the fault must not affect.
func (x *experiment) sparedNodes() []string {
	return slices.DeleteFunc(controlPlanes(), func(name string) bool { return !x.row.spares(x.targets, pod{node: name}) })
}

func since(at, begun time.Duration) *Seconds {
	s := In(at - begun)
	return &s
}

// judge fails the spec for incorrect results. Exceeded time budgets are reported, and fail the spec
// only in strict mode.
func (x *experiment) judge(ctx context.Context, verdict Verdict, result Row) {
	GinkgoHelper()
	fmt.Fprintln(GinkgoWriter, Findings{Rows: []Row{result}}.Markdown())
	if !verdict.Right {
		fmt.Fprintln(GinkgoWriter, "history:", x.keep(verdict))
	}
	Expect(verdict.Undecided).To(BeFalse(), "the history check should finish within %s", checkLimit)
	Expect(verdict.Right).To(BeTrue(), "the history is not linearizable: %q", verdict.Wrong)
	Expect(result.MostLeaders).To(BeNumerically("<=", 1), "etcd should have at most one leader per term")
	Expect(result.CutOff).To(BeZero(), "writes acknowledged without a quorum")
	Expect(broken(result, harness.LimitsEnforced())).To(BeEmpty(), "exceeded budgets")
}

// broken describes the unmet budgets that fail a row. Time budgets count only in strict mode. The
// budget for pauses of unaffected pods always counts.
func broken(result Row, strict bool) []string {
	var all []string
	for _, b := range result.Budgets {
		if b.Met {
			continue
		}
		switch b.Meter {
		case Leaks:
			all = append(all, fmt.Sprintf("left behind: %q", result.Left))
		case Restarts:
			all = append(all, fmt.Sprintf("other pods that restarted: %q", result.Restarted))
		case NotReady:
			all = append(all, fmt.Sprintf("nodes that went NotReady: %q", result.NodesNotReady))
		case Silent:
			all = append(all, fmt.Sprintf("nobody is told of %q in %q", result.Fault, result.Targets))
		case Outside:
			all = append(all, fmt.Sprintf("changed outside the cluster: %q", result.Outside))
		case Paused:
			what := fmt.Sprintf("pods that did not go on: %+v", result.Pods)
			if b.Blind {
				what = "no pod was asked whether it goes on"
			}
			all = append(all, what)
		case Lost, Leaders, Refused: // checked separately
		default:
			if strict {
				all = append(all, fmt.Sprintf("%s, it was %s", b.Must(), b.Measured()))
			}
		}
	}
	return all
}

// keep saves a non-linearizable history as raw data and as HTML, and returns its location.
func (x *experiment) keep(verdict Verdict) string {
	GinkgoHelper()
	dir, err := harness.EvidenceDir("history " + x.row.name)
	Expect(err).NotTo(HaveOccurred())
	page, err := os.Create(filepath.Join(dir, "history.html"))
	Expect(err).NotTo(HaveOccurred())
	defer page.Close()
	Expect(verdict.Visualize(page)).To(Succeed())
	Expect(Write(filepath.Join(dir, "history.json"), x.Ops())).To(Succeed())
	return dir
}
