package drain

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// This file stops the containers that a drain leaves: those of DaemonSets and static pods.

// container is an entry in the output of "crictl ps".
type container struct {
	ID                  string
	Labels, Annotations map[string]string
}

const (
	apiServer = "kube-apiserver"
	etcd      = "etcd"

	podLabel       = "io.kubernetes.pod.name"
	namespaceLabel = "io.kubernetes.pod.namespace"
)

// apiServerGrace is enough for running requests. The API server would wait a minute for its watches,
// which never end.
const apiServerGrace = time.Second

// component returns the name of the static pod in kube-system that c belongs to, or "".
func (c container) component(node string) string {
	name, isStatic := strings.CutSuffix(c.Labels[podLabel], "-"+node)
	if !isStatic || c.Labels[namespaceLabel] != metav1.NamespaceSystem {
		return ""
	}
	return name
}

// grace returns the grace period of the container's pod.
func (c container) grace() time.Duration {
	seconds, err := strconv.Atoi(c.Annotations["io.kubernetes.pod.terminationGracePeriod"])
	if err != nil {
		seconds = corev1.DefaultTerminationGracePeriodSeconds
	}
	return time.Duration(seconds) * time.Second
}

// StopClients gracefully stops all containers except etcd. The API server stops last, because the
// others may need it to shut down. The kubelet must be stopped.
func (d *Drain) StopClients(ctx context.Context, runtime cri.Runtime) error {
	return d.stopInOrder(ctx, runtime, apiServer)
}

// StopContainers is like StopClients, and then stops etcd.
func (d *Drain) StopContainers(ctx context.Context, runtime cri.Runtime) error {
	return d.stopInOrder(ctx, runtime, apiServer, etcd)
}

func (d *Drain) containers(ctx context.Context, runtime cri.Runtime) ([]container, error) {
	out, err := d.Node.Output(ctx, runtime.Crictl("ps", "--output", "json")...)
	if err != nil {
		return nil, fmt.Errorf("listing containers: %w", err)
	}
	var running struct{ Containers []container }
	if err := json.Unmarshal([]byte(out), &running); err != nil {
		return nil, fmt.Errorf("parsing the list of containers: %w", err)
	}
	return running.Containers, nil
}

// stopInOrder stops all containers except the API server and etcd, and then the given ones of those two.
func (d *Drain) stopInOrder(ctx context.Context, runtime cri.Runtime, order ...string) error {
	running, err := d.containers(ctx, runtime)
	if err != nil {
		return err
	}

	stop := func(ctx context.Context, c container) error { return d.stop(ctx, runtime, c) }
	stopping, ctx := errgroup.WithContext(ctx)
	clientsStopped := make(chan struct{})
	var clients []container
	servers := map[string][]container{}
	for _, c := range running {
		switch name := c.component(d.Node.Name); {
		case isDNS(c.Labels[namespaceLabel], c.Labels[podLabel]): // it answers from its cache
			stopping.Go(func() error { return d.stopDNS(ctx, runtime, c, clientsStopped) })
		case name == apiServer || name == etcd:
			servers[name] = append(servers[name], c)
		default:
			clients = append(clients, c)
		}
	}

	stopping.Go(func() error {
		if err := xslices.Parallel(ctx, clients, stop); err != nil {
			return err
		}
		close(clientsStopped)
		for _, name := range order {
			if err := xslices.Parallel(ctx, servers[name], stop); err != nil {
				return err
			}
		}
		return nil
	})
	return stopping.Wait()
}

func (d *Drain) stop(ctx context.Context, runtime cri.Runtime, c container) error {
	name, grace := c.component(d.Node.Name), c.grace()
	if name == apiServer {
		grace = apiServerGrace
	}

	began := time.Now()
	if err := d.stopWithin(ctx, runtime, c, grace); err != nil {
		return err
	}
	ready.ReleaseLeases(ctx, d.Cluster, d.Node, began, name)
	return nil
}

func (d *Drain) stopWithin(ctx context.Context, runtime cri.Runtime, c container, grace time.Duration) error {
	seconds := strconv.Itoa(int(grace.Seconds()))
	if err := d.Node.Run(ctx, runtime.Crictl("--timeout=2m", "stop", "--timeout", seconds, c.ID)...); err != nil {
		return fmt.Errorf("stopping pod %s: %w", c.Labels[podLabel], err)
	}
	return nil
}
