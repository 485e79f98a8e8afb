package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	// callEvery is the interval between a client's requests. callTimeout limits each request, and
	// dialTimeout limits each connection attempt.
	callEvery   = 100 * time.Millisecond
	callTimeout = 2 * time.Second
	dialTimeout = time.Second
	// valueKey is the ConfigMap key that holds a register's value.
	valueKey = "n"
)

// route is a client's path to the cluster's API.
type route struct {
	name   string
	config *rest.Config
	// reconnects makes a client open a new connection after a failed request, as each kubectl call
	// does. It must be false for clients of the load balancer, because closing dead connections is
	// the load balancer's job.
	reconnects bool
}

// direct returns a route that bypasses the load balancer.
func direct(name, address string) route {
	cfg := rest.CopyConfig(c.Config)
	cfg.Host = "https://" + net.JoinHostPort(address, "6443")
	return route{name: name, config: cfg, reconnects: true}
}

// startTraffic starts one client per route in a new namespace. Each reads or writes the same
// objects ten times a second and records the results. Unlike a harness.Counter, the clients record
// when each response arrived, so that one client's reads can be checked against another's writes.
// They stop with the spec, or when stop is called.
func startTraffic(ctx context.Context, routes []route) (recorder *Recorder, stop func()) {
	GinkgoHelper()
	ns := c.Namespace(ctx)
	recorder = NewRecorder()
	keys := make([]string, len(routes))
	for i := range routes {
		keys[i] = fmt.Sprintf("register-%d", i)
		Expect(createRegister(ctx, c.Client, ns, keys[i])).To(Succeed())
	}
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	stop = sync.OnceFunc(func() { end(); all.Wait() })
	DeferCleanup(stop)
	for i, r := range routes {
		api, reconnect, err := r.connect()
		Expect(err).NotTo(HaveOccurred())
		client := &trafficClient{
			Recorder: recorder, number: i, via: r.name, ns: ns, keys: keys, client: api, reconnect: reconnect,
			known: map[string]*corev1.ConfigMap{},
		}
		all.Go(func() { client.run(running) })
	}
	return recorder, stop
}

func createRegister(ctx context.Context, client kubernetes.Interface, ns, key string) error {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: key}, Data: map[string]string{valueKey: Initial}}
	_, err := client.CoreV1().ConfigMaps(ns).Create(ctx, cm, metav1.CreateOptions{})
	return err
}

// connect returns a client that has its own connection and never retries.
func (r route) connect() (kubernetes.Interface, func(), error) {
	cfg := rest.CopyConfig(r.config)
	cfg.Timeout = callTimeout
	cfg.QPS = -1
	// A custom dialer keeps this client from sharing connections with other clients.
	cfg.Dial = (&net.Dialer{Timeout: dialTimeout}).DialContext
	cfg.Wrap(func(rt http.RoundTripper) http.RoundTripper { return once{rt} })
	transport, err := rest.HTTPClientFor(cfg)
	if err != nil {
		return nil, nil, err
	}
	client, err := kubernetes.NewForConfigAndClient(cfg, transport)
	reconnect := func() {}
	if r.reconnects {
		reconnect = func() { utilnet.CloseIdleConnectionsFor(transport.Transport) }
	}
	return client, reconnect, err
}

// The once transport stops client-go from retrying on Retry-After, because a write that succeeded
// the first time would be rejected the second time.
type once struct{ http.RoundTripper }

func (o once) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := o.RoundTripper.RoundTrip(r)
	if response != nil {
		response.Header.Del("Retry-After")
	}
	return response, err
}

// WrappedRoundTripper lets idle connections be closed.
func (o once) WrappedRoundTripper() http.RoundTripper { return o.RoundTripper }

// trafficClient reads and writes the registers over one route.
type trafficClient struct {
	*Recorder
	number    int
	via, ns   string
	keys      []string
	client    kubernetes.Interface
	reconnect func()

	turn  int
	known map[string]*corev1.ConfigMap // last known state of each key
}

func (c *trafficClient) run(ctx context.Context) { harness.Repeat(ctx, callEvery, c.step) }

// step reads a key, or writes the key that it last read. Clients cycle through the keys.
func (c *trafficClient) step(ctx context.Context) {
	key := c.keys[(c.number+c.turn/2)%len(c.keys)]
	op := Op{Client: c.number, Via: c.via, Key: key, Call: c.Now()}
	do := c.read
	if c.turn%2 == 1 && c.known[key] != nil {
		do = c.write
	}
	c.turn++
	err := do(ctx, &op)
	if op.Outcome = outcome(err, op.Write); err != nil {
		op.Error = err.Error()
	}
	c.Add(op)
	if op.Outcome == Conflict {
		c.stepAside()
	}
	if op.Outcome == Failed || op.Outcome == Unknown {
		c.reconnect()
	}
}

// stepAside moves a client that lost a write conflict to another key. Otherwise two clients with
// the same speed, as on a slow network, would conflict on every key.
func (c *trafficClient) stepAside() {
	if n := len(c.keys); n > 1 {
		c.turn += 2 * (1 + rand.N(n-1))
	}
}

// read does a quorum read, which is the default without a resourceVersion.
func (c *trafficClient) read(ctx context.Context, op *Op) error {
	cm, err := c.client.CoreV1().ConfigMaps(c.ns).Get(ctx, op.Key, metav1.GetOptions{})
	if err != nil {
		return err
	}
	op.Value = cm.Data[valueKey]
	c.known[op.Key] = cm
	return nil
}

// write replaces the last known value with a unique one.
func (c *trafficClient) write(ctx context.Context, op *Op) error {
	cm := c.known[op.Key].DeepCopy()
	op.Write, op.From, op.Value = true, cm.Data[valueKey], fmt.Sprintf("%d.%d", c.number, c.turn)
	cm.Data[valueKey] = op.Value
	stored, err := c.client.CoreV1().ConfigMaps(c.ns).Update(ctx, cm, metav1.UpdateOptions{})
	if err == nil {
		c.known[op.Key] = stored
	}
	return err
}

// outcome classifies an error. A failed read has no result. The outcome of a failed write is
// unknown unless the write was rejected or never sent.
func outcome(err error, write bool) Outcome {
	dial := new(net.OpError)
	switch {
	case err == nil:
		return Answered
	case apierrors.IsConflict(err):
		return Conflict
	case !write, errors.As(err, &dial) && dial.Op == "dial", apierrors.IsTooManyRequests(err):
		return Failed
	}
	return Unknown
}
