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

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
)

// Name and namespace of the DNS probe pod and its service account.
const (
	probeName      = "kluster-dns-probe"
	probeNamespace = metav1.NamespaceSystem
)

// probeScript loops until it has resolved kubernetes.default and connected to it. It needs only
// busybox, whose nc differs from build to build: all of them have -w. The attempts overlap, because
// the kernel rejects only one query per second while DNS has no endpoints, and the others time out.
const probeScript = `until [ -e /dev/shm/resolved ]; do
  { nc -w 1 kubernetes.default 443 </dev/null >/dev/null && echo resolved && : >/dev/shm/resolved; } &
  sleep 0.1
done 2>/dev/null`

// dnsProbe proves that a new cluster's DNS and Services work.
type dnsProbe struct {
	api   *cluster.Cluster
	image string
	// dnsRuns is called when the cluster DNS pods run, or the probe stops watching them.
	dnsRuns func()
}

// verifyDNS runs a probe pod until it resolves kubernetes.default, and then deletes it.
func (p dnsProbe) verifyDNS(ctx context.Context, step status.Step) error {
	return steps.InOrder(ctx, p.startProbe, func(ctx context.Context) error { return p.waitServing(ctx, step) }, p.removeProbe)
}

// startProbe creates the probe pod. The pod gets its own service account, because the "default"
// account does not exist until the controller manager has started.
func (p dnsProbe) startProbe(ctx context.Context) error {
	defer trace.Start(ctx, trace.Act, "API", "create the pod that proves DNS").End()
	account := &corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Name: probeName}}
	err := apicall.Persist(ctx, "creating service account "+probeName, func(ctx context.Context) error {
		_, err := p.api.Client.CoreV1().ServiceAccounts(probeNamespace).Create(ctx, account, metav1.CreateOptions{})
		return apicall.Ignore(err, apierrors.IsAlreadyExists)
	})
	if err != nil {
		return err
	}
	return apicall.Persist(ctx, "creating pod "+probeName, func(ctx context.Context) error {
		_, err := p.api.Client.CoreV1().Pods(probeNamespace).Create(ctx, p.probe(), metav1.CreateOptions{})
		return apicall.Ignore(err, apierrors.IsAlreadyExists)
	})
}

// probe returns a pod that succeeds once it can resolve kubernetes.default. It tolerates all
// taints, so that it tests the network and not scheduling.
func (p dnsProbe) probe() *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: probeName, Labels: ownership.Labels()},
		Spec: corev1.PodSpec{
			ServiceAccountName:            probeName,
			AutomountServiceAccountToken:  new(false),
			EnableServiceLinks:            new(false),
			RestartPolicy:                 corev1.RestartPolicyOnFailure,
			TerminationGracePeriodSeconds: new(int64(0)),
			Tolerations:                   []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			// Use a short timeout, so that a lost DNS query is retried quickly.
			DNSConfig: &corev1.PodDNSConfig{Options: []corev1.PodDNSConfigOption{{Name: "timeout", Value: new("1")}, {Name: "attempts", Value: new("1")}}},
			Containers: []corev1.Container{{
				Name: "resolve", Image: p.image, ImagePullPolicy: corev1.PullNever,
				Command: []string{"sh", "-c", probeScript},
			}},
		},
	}
}

// waitServing waits for the probe pod, and watches the cluster DNS pods in the meantime.
func (p dnsProbe) waitServing(ctx context.Context, step status.Step) error {
	watchCtx, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { p.awaitDNSPods(watchCtx) })
	err := p.waitProbe(ctx, step)
	stop()
	group.Wait()
	return err
}

func (p dnsProbe) waitProbe(ctx context.Context, step status.Step) error {
	defer trace.Start(ctx, trace.Act, "API", "wait for the pod that proves DNS").End()
	return ready.Await(ctx, step, ready.Condition{Kind: ready.KindDNS, Check: p.checkProbe})
}

// checkProbe watches the probe pod until it has resolved the name.
func (p dnsProbe) checkProbe(ctx context.Context) error {
	last := "missing"
	which := metav1.ListOptions{FieldSelector: "metadata.name=" + probeName}
	err := apicall.FollowPods(ctx, p.api.Client, probeNamespace, which, func(pods map[string]*corev1.Pod) (bool, error) {
		pod := pods[probeNamespace+"/"+probeName]
		if pod == nil {
			return false, nil
		}
		last = apicall.PodState(pod)
		return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodRunning && p.probeResolved(ctx), nil
	})
	if err != nil {
		return fmt.Errorf("no pod has resolved kubernetes.default yet (pod is %s)", last)
	}
	return nil
}

// probeResolved follows the probe pod's log and reports whether the success line appeared. This is
// up to a second faster than waiting for the kubelet to notice that the pod has exited.
func (p dnsProbe) probeResolved(ctx context.Context) bool {
	log, err := p.api.Client.CoreV1().Pods(probeNamespace).GetLogs(probeName, &corev1.PodLogOptions{Follow: true}).Stream(ctx)
	if err != nil {
		return false
	}
	defer log.Close()
	line, err := bufio.NewReader(log).ReadString('\n')
	return err == nil && strings.TrimSpace(line) != ""
}

func (p dnsProbe) removeProbe(ctx context.Context) error {
	err := apicall.Persist(ctx, "removing pod "+probeName, func(ctx context.Context) error {
		err := p.api.Client.CoreV1().Pods(probeNamespace).Delete(ctx, probeName, *metav1.NewDeleteOptions(0))
		return apicall.Ignore(err, apierrors.IsNotFound)
	})
	if err != nil {
		return err
	}
	return apicall.Persist(ctx, "removing service account "+probeName, func(ctx context.Context) error {
		err := p.api.Client.CoreV1().ServiceAccounts(probeNamespace).Delete(ctx, probeName, metav1.DeleteOptions{})
		return apicall.Ignore(err, apierrors.IsNotFound)
	})
}
