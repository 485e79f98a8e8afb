package drain

import (
	"context"
	"strings"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func isDNS(namespace, pod string) bool {
	return namespace == metav1.NamespaceSystem && strings.HasPrefix(pod, "coredns-")
}

// stopDNS stops CoreDNS, which keeps serving for five seconds. It ends sooner if no query can reach it: the
// node's own containers have stopped, and no other node forwards to it.
func (d *Drain) stopDNS(ctx context.Context, runtime cri.Runtime, c container, clientsStopped <-chan struct{}) error {
	var shortcut sync.WaitGroup
	defer shortcut.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	shortcut.Go(func() {
		select {
		case <-ctx.Done():
		case <-clientsStopped:
			if d.awaitUnused(ctx, c) == nil {
				_ = d.stopWithin(ctx, runtime, c, 0) // otherwise the five seconds pass
			}
		}
	})
	return d.stop(ctx, runtime, c)
}

func (d *Drain) awaitUnused(ctx context.Context, c container) error {
	others := xslices.Filter(d.Nodes(), func(n cluster.Node) bool { return n.Name != d.Node.Name && n.IsRunning() })
	if len(others) == 0 {
		return nil
	}

	pod, err := d.Client.CoreV1().Pods(c.Labels[namespaceLabel]).Get(ctx, c.Labels[podLabel], metav1.GetOptions{})
	if err != nil {
		return err
	}
	return traffic.AwaitUnused(ctx, d.Client, others, pod)
}
