package component

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// This file tries new network components. Running pods and old rules would hide that they do nothing.

var probeMeta = metav1.ObjectMeta{GenerateName: "kluster-probe-", Labels: ownership.Labels()}

func (j *job) tryNetwork(ctx context.Context, c component) (err error) {
	ctx, cancel := j.limit(ctx)
	defer cancel()
	switch {
	case c.kind == plugin:
		err = j.tryPlugins(ctx)
	case c.name == kubeProxy:
		err = j.tryProxy(ctx)
	}
	if err != nil {
		return unhealthy(c.name, err)
	}
	return nil
}

// tryPlugins starts a pod on the pod network, unless the API or that network was not working anyway.
func (j *job) tryPlugins(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	if n, err := j.client.CoreV1().Nodes().Get(bounded, j.Name, metav1.GetOptions{}); err != nil || readiness.NodeNotReady(n) != "" {
		return context.Cause(ctx)
	}

	pods := j.client.CoreV1().Pods(metav1.NamespaceSystem)
	pod, err := pods.Create(ctx, &corev1.Pod{ObjectMeta: probeMeta, Spec: corev1.PodSpec{
		NodeName: j.Name, Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		Containers: []corev1.Container{{Name: "pause", Image: j.NodeConf.PauseImage}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return j.skipTrial(ctx, "pod", err)
	}
	defer deleteProbe(ctx, pods.Delete, pod.Name)

	failures := metav1.ListOptions{FieldSelector: "reason=FailedCreatePodSandBox,involvedObject.name=" + pod.Name}
	var failed error
	err = apicall.Until(ctx, func(ctx context.Context) bool {
		if events, err := j.client.CoreV1().Events(pod.Namespace).List(ctx, failures); err == nil && len(events.Items) > 0 {
			failed = errors.New(events.Items[0].Message)
		}
		now, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		return failed != nil || err == nil && now.Status.PodIP != ""
	})
	if err = cmp.Or(failed, err); err != nil {
		return fmt.Errorf("a test pod did not start: %w", err)
	}
	return nil
}

// tryProxy connects from the node to a new Service, which only the new kube-proxy can have set up.
func (j *job) tryProxy(ctx context.Context) error {
	services := j.client.CoreV1().Services(metav1.NamespaceSystem)
	service, err := services.Create(ctx, &corev1.Service{ObjectMeta: probeMeta, Spec: corev1.ServiceSpec{
		Selector: map[string]string{"component": apiServer.name}, PublishNotReadyAddresses: true,
		Ports: []corev1.ServicePort{{Port: nodespec.APIServerPort}},
	}}, metav1.CreateOptions{})
	if err != nil {
		return j.skipTrial(ctx, "Service", err)
	}
	defer deleteProbe(ctx, services.Delete, service.Name)

	connect := fmt.Sprintf("</dev/tcp/%s/%d", service.Spec.ClusterIP, nodespec.APIServerPort)
	err = apicall.Until(ctx, func(ctx context.Context) bool {
		return j.Run(ctx, "timeout", "0.5", "bash", "-c", connect) == nil
	})
	if err != nil {
		return fmt.Errorf("it does not forward to a new Service: %w", err)
	}
	return nil
}

// skipTrial keeps a build although the API has refused the test object, as a webhook or a quota may.
func (j *job) skipTrial(ctx context.Context, kind string, refusal error) error {
	if ctx.Err() == nil {
		j.env.Reporter.Note("the new build on %s is not tried with a test %s, which the API has refused: %v", j.Name, kind, refusal)
	}
	return context.Cause(ctx)
}

func deleteProbe(ctx context.Context, remove func(context.Context, string, metav1.DeleteOptions) error, name string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), apicall.RequestTimeout)
	defer cancel()
	_ = remove(ctx, name, *metav1.NewDeleteOptions(0)) // a leftover is harmless
}
