package create

import (
	"bufio"
	"context"
	"fmt"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/trace"
)

// The pod that proves DNS, and its service account.
const (
	probeName      = "kluster-dns-probe"
	probeNamespace = metav1.NamespaceSystem
)

// probeScript starts no program: bash resolves the name for a socket that sends nothing, and pauses
// by reading from an empty pipe. It asks for both families of addresses at once, so that no
// question goes on to the search domains of the host, whose servers may be silent.
const probeScript = `exec 3<> <(:); until : 2>/dev/null >/dev/udp/kubernetes.default/443; do read -t 0.1 -u 3; done; echo resolved`

// proveDNS returns when a pod has resolved kubernetes.default, and removes it.
func (c *creation) proveDNS(ctx context.Context, step status.Step) error {
	if err := c.startProbe(ctx); err != nil {
		return err
	}
	if err := c.waitServing(ctx, step); err != nil {
		return err
	}
	return c.removeProbe(ctx)
}

// startProbe makes the pod. Its service account is its own, since the
// namespace's "default" only comes with the controller manager.
func (c *creation) startProbe(ctx context.Context) error {
	defer trace.Start(ctx, trace.Act, "API", "create the pod that proves DNS").End()
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: probeName}}
	err := c.Persist(ctx, "creating service account "+probeName, func(ctx context.Context) error {
		_, err := c.Client.CoreV1().ServiceAccounts(probeNamespace).Create(ctx, account, metav1.CreateOptions{})
		return cluster.Ignore(err, apierrors.IsAlreadyExists)
	})
	if err != nil {
		return err
	}
	return c.Persist(ctx, "creating pod "+probeName, func(ctx context.Context) error {
		_, err := c.Client.CoreV1().Pods(probeNamespace).Create(ctx, c.probe(), metav1.CreateOptions{})
		return cluster.Ignore(err, apierrors.IsAlreadyExists)
	})
}

// probe is a pod that ends well once it can resolve kubernetes.default. It bears
// any taint, so that it proves the network and not the scheduling.
func (c *creation) probe() *corev1.Pod {
	no, grace := false, int64(0)
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: probeName},
		Spec: corev1.PodSpec{
			ServiceAccountName:            probeName,
			AutomountServiceAccountToken:  &no,
			EnableServiceLinks:            &no,
			RestartPolicy:                 corev1.RestartPolicyOnFailure,
			TerminationGracePeriodSeconds: &grace,
			Tolerations:                   []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			// Retry a lost query soon.
			DNSConfig: &corev1.PodDNSConfig{Options: []corev1.PodDNSConfigOption{{Name: "timeout", Value: new("1")}, {Name: "attempts", Value: new("1")}}},
			Containers: []corev1.Container{{
				Name: "resolve", Image: c.images.agnhost, ImagePullPolicy: corev1.PullNever, // upstream's only preloaded image with bash
				Command: []string{"bash", "-c", probeScript},
			}},
		},
	}
}

// waitServing waits for the pod, and notices meanwhile when those of cluster DNS run.
func (c *creation) waitServing(ctx context.Context, step status.Step) error {
	looking, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { c.awaitDNSPods(looking) })
	err := c.waitProbe(ctx, step)
	stop()
	group.Wait()
	return err
}

func (c *creation) waitProbe(ctx context.Context, step status.Step) error {
	defer trace.Start(ctx, trace.Act, "API", "wait for the pod that proves DNS").End()
	var last string
	which := metav1.ListOptions{FieldSelector: "metadata.name=" + probeName}
	err := c.FollowPods(ctx, probeNamespace, which, func(pods map[string]*corev1.Pod) (bool, error) {
		pod := pods[probeNamespace+"/"+probeName]
		if pod == nil {
			return false, nil
		}
		last = cluster.PodState(pod)
		step.Detail("DNS from a pod: " + last)
		switch pod.Status.Phase {
		case corev1.PodSucceeded:
			return true, nil
		case corev1.PodRunning:
			return c.probeSpeaks(ctx), nil
		}
		return false, nil
	})
	if err != nil {
		return fmt.Errorf("waiting for a pod to resolve kubernetes.default (pod is %s): %w", last, err)
	}
	return nil
}

// probeSpeaks follows the log of the pod that proves DNS, where a line
// appears when the name is found; the kubelet notices the end of the pod up to a second
// later. It is false when the log could not be followed to that point.
func (c *creation) probeSpeaks(ctx context.Context) bool {
	log, err := c.Client.CoreV1().Pods(probeNamespace).GetLogs(probeName, &corev1.PodLogOptions{Follow: true}).Stream(ctx)
	if err != nil {
		return false
	}
	defer log.Close()
	line, err := bufio.NewReader(log).ReadString('\n')
	return err == nil && strings.TrimSpace(line) != ""
}

func (c *creation) removeProbe(ctx context.Context) error {
	err := c.Persist(ctx, "removing pod "+probeName, func(ctx context.Context) error {
		err := c.Client.CoreV1().Pods(probeNamespace).Delete(ctx, probeName, *metav1.NewDeleteOptions(0))
		return cluster.Ignore(err, apierrors.IsNotFound)
	})
	if err != nil {
		return err
	}
	return c.Persist(ctx, "removing service account "+probeName, func(ctx context.Context) error {
		err := c.Client.CoreV1().ServiceAccounts(probeNamespace).Delete(ctx, probeName, metav1.DeleteOptions{})
		return cluster.Ignore(err, apierrors.IsNotFound)
	})
}
