package harness

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

const (
	counterName = "counter"
	counterKey  = "n"
	// countEvery is the interval between writes. countTimeout limits each request.
	countEvery   = 100 * time.Millisecond
	countTimeout = 2 * time.Second
)

// Counter detects lost writes. Ten times a second it increments a number in a ConfigMap through the
// load balancer, using optimistic concurrency. The stored number must never be less than the last
// acknowledged one.
type Counter struct {
	ns     string
	client kubernetes.Interface
	reader kubernetes.Interface // has a longer request timeout

	mu sync.Mutex
	// Statistics for the whole run (total) and for the current measurement period (now).
	total, now Writes
	last       int       // the last acknowledged value
	at         time.Time // when a write was last acknowledged or Mark was last called
	lost       []error
	errs       map[string]int
}

// Writes summarizes the writes of a Counter.
type Writes struct {
	// Acknowledged counts successful writes. Unanswered counts writes that got no response and may
	// or may not have been stored.
	Acknowledged, Unanswered int
	// Gap is the longest time without an acknowledged write.
	Gap time.Duration
}

func (w Writes) String() string {
	return fmt.Sprintf("%d acknowledged, %d unanswered, longest gap %s",
		w.Acknowledged, w.Unanswered, w.Gap.Round(10*time.Millisecond))
}

// StartCounter starts a Counter in a new namespace and returns once writes succeed. The Counter
// stops when the spec ends. If started in BeforeAll, it stops when the Ordered container ends.
func StartCounter(ctx context.Context, c *Cluster) *Counter {
	ginkgo.GinkgoHelper()
	cfg := rest.CopyConfig(c.Config)
	cfg.Timeout = countTimeout
	client, err := kubernetes.NewForConfig(cfg)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	w := &Counter{ns: c.Namespace(ctx), client: client, reader: c.Client}
	gomega.Expect(w.create(ctx)).To(gomega.Succeed())
	repeatInBackground(ctx, w.count)
	w.AwaitMore(ctx, 10, time.Minute)
	w.Mark()
	return w
}

func (w *Counter) create(ctx context.Context) error {
	cm := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: counterName}, Data: map[string]string{counterKey: "0"}}
	_, err := w.reader.CoreV1().ConfigMaps(w.ns).Create(ctx, cm, metav1.CreateOptions{})
	w.Mark()
	return err
}

// repeatInBackground calls do() ten times a second until the spec or Ordered container ends.
func repeatInBackground(ctx context.Context, do func(context.Context)) {
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() { Repeat(ctx, countEvery, do) })
	ginkgo.DeferCleanup(func() { stop(); running.Wait() })
}

// Repeat calls the function at the given interval until ctx is done.
func Repeat(ctx context.Context, every time.Duration, do func(context.Context)) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			do(ctx)
		}
	}
}

// count increments the counter in the ConfigMap and records the result.
func (w *Counter) count(ctx context.Context) {
	stored := w.client.CoreV1().ConfigMaps(w.ns)
	cm, err := stored.Get(ctx, counterName, metav1.GetOptions{})
	if err != nil {
		w.failed(err, 0)
		return
	}
	n, err := numberOf(cm)
	if err != nil {
		w.failed(err, 0)
		return
	}
	w.holds(n, w.lastNumber())
	cm.Data[counterKey] = strconv.Itoa(n + 1)
	_, err = stored.Update(ctx, cm, metav1.UpdateOptions{})
	switch {
	case err == nil:
		w.acknowledged(n + 1)
	case apierrors.IsConflict(err): // a write that had timed out was applied late
		w.failed(err, 0)
	default:
		w.failed(err, 1)
	}
}

func numberOf(cm *corev1.ConfigMap) (int, error) {
	n, err := strconv.Atoi(cm.Data[counterKey])
	if err != nil {
		return 0, fmt.Errorf("parsing the stored value: %w", err)
	}
	return n, nil
}

// holds checks the stored value n, and records a lost write if n is below the acknowledged value.
func (w *Counter) holds(n, acknowledged int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n < acknowledged {
		w.lost = append(w.lost, fmt.Errorf("lost write: %d was acknowledged, but the stored value is %d", acknowledged, n))
	}
}

func (w *Counter) acknowledged(n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.total.Acknowledged++
	w.now.Acknowledged++
	w.last = n
	w.now.Gap = max(w.now.Gap, time.Since(w.at))
	w.at = time.Now()
}

func (w *Counter) failed(err error, unanswered int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.total.Unanswered += unanswered
	w.now.Unanswered += unanswered
	w.errs[err.Error()]++
}

func (w *Counter) lastNumber() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.last
}

// Mark starts a new measurement period for the statistics that Verify returns.
func (w *Counter) Mark() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.now, w.at, w.errs = Writes{}, time.Now(), map[string]int{}
}

// Acknowledged returns the total number of acknowledged writes.
func (w *Counter) Acknowledged() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.total.Acknowledged
}

// AwaitMore waits for n more acknowledged writes.
func (w *Counter) AwaitMore(ctx context.Context, n int, within time.Duration) {
	ginkgo.GinkgoHelper()
	want := w.Acknowledged() + n
	gomega.Eventually(ctx, w.Acknowledged).WithTimeout(within).
		Should(gomega.BeNumerically(">=", want), func() string { return fmt.Sprint("errors: ", w.errorCounts()) })
}

// Verify checks that no acknowledged write was lost. It reports and returns the statistics since
// the last Mark.
func (w *Counter) Verify(ctx context.Context, about string) Writes {
	ginkgo.GinkgoHelper()
	writes, err := w.verify(ctx)
	ginkgo.AddReportEntry("writes "+about, writes)
	ginkgo.GinkgoWriter.Printf("writes %s: %s; errors: %v\n", about, writes, w.errorCounts())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return writes
}

// verify checks the stored number. It allows for one more write that may still be in flight.
func (w *Counter) verify(ctx context.Context) (Writes, error) {
	acknowledged := w.lastNumber()
	cm, err := w.reader.CoreV1().ConfigMaps(w.ns).Get(ctx, counterName, metav1.GetOptions{})
	n := 0
	if err == nil {
		n, err = numberOf(cm)
	}
	if err == nil {
		w.holds(n, acknowledged)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	writes := w.now
	writes.Gap = max(writes.Gap, time.Since(w.at)) // include the current gap
	if most := w.total.Acknowledged + w.total.Unanswered + 1; n > most {
		err = errors.Join(err, fmt.Errorf("the stored value is %d, but at most %d writes were sent", n, most))
	}
	return writes, errors.Join(err, errors.Join(w.lost...))
}

// errorCounts returns the count of each error since the last Mark.
func (w *Counter) errorCounts() map[string]int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.errs)
}
