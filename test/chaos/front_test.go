package chaos_test

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// frontPort returns the port of the host-network pods. Each row uses its own, because the previous
// row's pods may still be terminating.
func frontPort(row int) int { return 18080 + row }

// workload runs two pods on every node. The back pod is a web server on the pod network. The front
// pod uses the host network and fetches the back pod's name on each request. One request from the
// host thus tests both pods and the path between them, without involving the API server or another
// node.
func workload(ctx context.Context, ns string, port int) map[string]string {
	GinkgoHelper()
	image := c.Image(ctx, "agnhost")
	backs := c.DeployEverywhere(ctx, ns, harness.DaemonSet("back", webWithCPU(image)))
	web := webWithCPU(image)
	web.Args = []string{"netexec", fmt.Sprintf("--http-port=%d", port), "--udp-port=-1"}
	// Probe /hostname, because /healthz requires the UDP port, which is disabled.
	web.ReadinessProbe.HTTPGet = &corev1.HTTPGetAction{Path: "/hostname", Port: intstr.FromInt(port)}
	front := harness.DaemonSet("front", web)
	front.Spec.Template.Spec.HostNetwork = true
	fronts := c.DeployEverywhere(ctx, ns, front)
	asks := map[string]string{}
	for node, back := range backs {
		asks[node] = question(fronts[node], port, back)
	}
	return asks
}

// webWithCPU returns a web server that requests CPU. A BestEffort pod starves while its node's control
// plane is busy with a fault, which would count as a pause.
func webWithCPU(image string) corev1.Container {
	web := harness.Web(image)
	web.Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("200m")}
	return web
}

// question returns the URL that makes one pod request the name of another.
func question(front corev1.Pod, port int, back corev1.Pod) string {
	ask := url.Values{
		"host": {back.Status.PodIP}, "port": {fmt.Sprint(harness.WebPort)},
		"protocol": {"http"}, "request": {"hostname"}, "tries": {"1"},
	}
	return "http://" + net.JoinHostPort(front.Status.HostIP, fmt.Sprint(port)) + "/dial?" + ask.Encode()
}

// podWatch probes the pods of each node ten times a second.
type podWatch struct {
	asks  map[string]string // of nodes
	beats map[string]*Beats
	now   func() time.Duration
}

func watchPods(asks map[string]string) *podWatch {
	w := &podWatch{asks: asks, beats: map[string]*Beats{}}
	for node := range asks {
		w.beats[node] = &Beats{}
	}
	return w
}

const (
	askEvery = 100 * time.Millisecond
	askLimit = time.Second
)

func (w *podWatch) run(ctx context.Context) {
	var all sync.WaitGroup
	for node, ask := range w.asks {
		all.Go(func() {
			harness.Repeat(ctx, askEvery, func(ctx context.Context) {
				ctx, cancel := context.WithTimeout(ctx, askLimit)
				defer cancel()
				if text, err := harness.Get(ctx, ask); err == nil && answered(text) {
					w.beats[node].Add(w.now())
				}
			})
		})
	}
	all.Wait()
}

// answered reports whether a front pod's response contains the name of its back pod.
func answered(text string) bool { return strings.Contains(text, `"responses":["back-`) }

// spared returns the probe results for the pods on the given nodes, from the start of the fault
// until recovery. If the fault has a duration, responses count only while the fault is active.
func (w *podWatch) spared(nodes []string, begun, holds, undone, whole time.Duration) []Pod {
	out := []Pod{}
	for _, node := range slices.Sorted(slices.Values(nodes)) {
		_, pause := w.beats[node].Between(begun, whole)
		if undone <= holds {
			holds, undone = begun, whole
		}
		answers, _ := w.beats[node].Between(holds, undone)
		out = append(out, Pod{Node: node, Answers: answers, Pause: In(pause)})
	}
	return out
}
