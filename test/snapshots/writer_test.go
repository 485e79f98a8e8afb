package snapshots_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// writer creates ten ConfigMaps a second until the spec ends.
type writer struct {
	ns   string
	mu   sync.Mutex
	made []int64 // their revisions
}

func revisionOf(c corev1.ConfigMap) int64 { return must(strconv.ParseInt(c.ResourceVersion, 10, 64)) }

func startWriter(ctx context.Context, c *harness.Cluster) *writer {
	w := &writer{ns: c.Namespace(ctx)}
	next := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "write-", Labels: map[string]string{"written": ""}}}
	ctx, stop := context.WithCancel(ctx)
	var writing sync.WaitGroup
	DeferCleanup(func() { stop(); writing.Wait() })
	writing.Go(func() {
		harness.Repeat(ctx, 100*time.Millisecond, func(ctx context.Context) {
			if made, err := c.Client.CoreV1().ConfigMaps(w.ns).Create(ctx, next, metav1.CreateOptions{}); err == nil {
				w.mu.Lock()
				defer w.mu.Unlock()
				w.made = append(w.made, revisionOf(*made))
			}
		})
	})
	return w
}

func (w *writer) acknowledged() []int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.made)
}

// awaitMore waits for five writes, and returns the revision of the last.
func (w *writer) awaitMore(ctx context.Context) int64 {
	want := len(w.acknowledged()) + 5
	Eventually(ctx, func() int { return len(w.acknowledged()) }).WithTimeout(time.Minute).Should(BeNumerically(">=", want))
	return slices.Max(w.acknowledged())
}

func (w *writer) expectUpTo(ctx context.Context, restored *harness.Cluster, revision int64) {
	GinkgoHelper()
	var there []int64
	for _, c := range must(restored.Client.CoreV1().ConfigMaps(w.ns).List(ctx, metav1.ListOptions{LabelSelector: "written"})).Items {
		there = append(there, revisionOf(c))
	}
	Expect(there).To(ConsistOf(slices.DeleteFunc(w.acknowledged(), func(r int64) bool { return r > revision })))
}
