package kubernetes

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/portforward"
	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"

	"github.com/kluster-project/kluster/internal/base/relay"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// headStart is how long to wait for one control plane before also dialing the next. Even a Ready
// pod may not answer: it stays Ready for almost a minute after its host node dies.
const headStart = time.Second

// forwarder forwards connections to a ready control plane. Unlike "kubectl port-forward", it opens
// a separate tunnel for each connection. Forwarding therefore survives the loss of a pod, and a
// slow reader does not block other connections.
type forwarder struct {
	p          *Provider
	balancerID string
	namespace  string
	last       atomic.Value // name of the pod that last accepted a connection
}

// Forward implements provider.HostCluster.
func (p *Provider) Forward(ctx context.Context, balancerID string, from net.Listener) error {
	namespace, _, _ := strings.Cut(balancerID, "/")
	return relay.Serve(ctx, from, &forwarder{p: p, balancerID: balancerID, namespace: namespace})
}

// Exists implements relay.Server.
func (f *forwarder) Exists(ctx context.Context) (bool, error) {
	_, err := f.p.find(ctx, f.balancerID)
	if errors.Is(err, provider.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// Dial implements relay.Server.
func (f *forwarder) Dial(ctx context.Context) (io.ReadWriter, error) {
	pods, err := f.ready(ctx)
	if err != nil {
		return nil, err
	}
	return firstOf(ctx, pods, func(pod string) (io.ReadWriter, error) { return f.dial(ctx, pod) })
}

// ready returns the names of the Ready control plane pods, most recently used first. On a busy
// host, all readiness probes can fail at once. So if no pod is Ready but an earlier connection
// succeeded, it returns all running pods instead.
func (f *forwarder) ready(ctx context.Context) ([]string, error) {
	list, err := f.p.api.CoreV1().Pods(f.namespace).List(ctx, listOptions(controlPlanes))
	if err != nil {
		return nil, err
	}
	var pods, slow []string
	for _, pod := range list.Items {
		switch {
		case !isRunning(&pod):
		case !readiness.PodReady(&pod):
			slow = append(slow, pod.Name)
		case f.last.Load() == pod.Name:
			pods = slices.Insert(pods, 0, pod.Name)
		default:
			pods = append(pods, pod.Name)
		}
	}
	if len(pods) == 0 && f.last.Load() != nil {
		return slow, nil
	}
	return pods, nil
}

// firstOf dials the pods in order and returns the first connection that succeeds. If a pod is slow
// to answer, it dials the next one in parallel.
func firstOf(ctx context.Context, pods []string, dial func(pod string) (io.ReadWriter, error)) (io.ReadWriter, error) {
	answers, failures := make(chan io.ReadWriter, len(pods)), make(chan error, len(pods))
	err := errors.New("no control plane is ready")
	for tried, failed := 0, 0; failed < len(pods); tried++ {
		if tried < len(pods) {
			go func(pod string) {
				if server, err := dial(pod); err != nil {
					failures <- err
				} else {
					answers <- server
				}
			}(pods[tried])
		}
		select {
		case server := <-answers:
			return server, nil
		case err = <-failures:
			failed++
		case <-time.After(headStart):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return nil, err
}

// dial connects to the API server in a pod. The connection closes when ctx is done.
func (f *forwarder) dial(ctx context.Context, pod string) (io.ReadWriter, error) {
	tunnel, err := f.tunnel(ctx, pod)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { tunnel.Close() })
	open := func(kind string) (httpstream.Stream, error) {
		headers := http.Header{}
		headers.Set(corev1.StreamType, kind)
		headers.Set(corev1.PortHeader, strconv.Itoa(nodespec.APIServerPort))
		headers.Set(corev1.PortForwardRequestIDHeader, "0")
		return tunnel.CreateStream(headers)
	}
	problems, err := open(corev1.StreamTypeError)
	if err != nil {
		return nil, err
	}
	go func() {
		if text, _ := io.ReadAll(problems); len(text) > 0 {
			tunnel.Close()
		}
	}()
	f.last.Store(pod)
	return open(corev1.StreamTypeData)
}

func (f *forwarder) tunnel(ctx context.Context, pod string) (httpstream.Connection, error) {
	transport, upgrader, err := spdy.RoundTripperFor(f.p.config)
	if err != nil {
		return nil, err
	}
	to := f.p.api.CoreV1().RESTClient().Post().Namespace(f.namespace).Resource("pods").Name(pod).SubResource("portforward")
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL().String(), nil)
	if err != nil {
		return nil, err
	}
	tunnel, _, err := spdy.NegotiateStreaming(upgrader, &http.Client{Transport: transport}, request, portforward.PortForwardProtocolV1Name)
	return tunnel, err
}
