package kubernetes

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// withoutPod lists the node roles that have a ConfigMap (and possibly a Service) but no pod.
var withoutPod = []nodespec.Role{nodespec.RoleLock, nodespec.RoleFault, nodespec.RoleLoadBalancer}

// CreateNode implements provider.Provider.
func (p *Provider) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	r := &record{
		Name: spec.Name, Labels: spec.Labels, Image: spec.Image, Network: spec.Network, Addrs: spec.Addrs, Ports: spec.Ports, Wanted: provider.StateCreated,
	}
	// Strip the cluster name, because the namespace name already includes it and StatefulSet names
	// must be short.
	part := objectName(strings.TrimLeft(strings.TrimPrefix(spec.Name, spec.Labels[p.opt.ClusterLabel]), "-"))
	var err error
	if slices.Contains(withoutPod, r.role()) {
		err = p.createLeased(ctx, r, part)
	} else {
		err = p.createWithPod(ctx, r, part, spec)
	}
	return r.node(nil), explain(err, "creating node %q", spec.Name)
}

// createLeased stores r in a ConfigMap, with a lease that is renewed while this process runs.
func (p *Provider) createLeased(ctx context.Context, r *record, part string) error {
	r.HeldUntil = time.Now().Add(leaseDuration)
	if err := p.createRecord(ctx, r, part); err != nil {
		return err
	}
	go p.renewLease(context.WithoutCancel(ctx), r.id())
	return nil
}

func (p *Provider) createWithPod(ctx context.Context, r *record, part string, spec provider.NodeSpec) error {
	if len(spec.Ports) > 0 || len(spec.Mounts) > 0 || spec.User != "" {
		return provider.Unable("nodes that run as pods do not support host ports, host mounts or a custom user")
	}
	img, err := p.resolve(ctx, spec.Image)
	if err != nil {
		return err
	}
	var class string
	if !spec.Ephemeral {
		if class, err = p.storageClass(ctx); err != nil {
			return err
		}
	}
	r.Pod, r.Claim, r.Labels = podOf(spec, img.Command), class != "", labels.Merge(img.Labels, spec.Labels)
	if err := p.createRecord(ctx, r, part); err != nil {
		return err
	}
	set, ns, create := r.statefulSet(spec, img), r.at.Namespace, metav1.CreateOptions{}
	// Create the pod as a dry run to catch admission errors. kluster would otherwise miss them,
	// because the StatefulSet controller creates the real pod.
	if err = p.admits(ctx, ns, set.Spec.Template.Spec); err == nil && r.Claim {
		err = errorOf(p.api.CoreV1().PersistentVolumeClaims(ns).Create(ctx, r.claim(class, p.diskSize), create))
	}
	if err != nil {
		return err
	}
	if _, err := p.api.CoreV1().Secrets(ns).Create(ctx, r.secret(spec.Env), create); err != nil {
		return err
	}
	_, err = p.api.AppsV1().StatefulSets(ns).Create(ctx, set, create)
	return err
}

// admits dry-runs the creation of a pod. In a new namespace, it retries until the default service
// account exists.
func (p *Provider) admits(ctx context.Context, ns string, spec corev1.PodSpec) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{GenerateName: "kluster-"}, Spec: spec}
	return wait.Poll(ctx, wait.EveryExpensive(pollInterval), func(ctx context.Context) (bool, error) {
		_, err := p.api.CoreV1().Pods(ns).Create(ctx, pod, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		if apierrors.IsForbidden(err) && strings.Contains(err.Error(), "error looking up service account") {
			return false, nil
		}
		return true, err
	})
}

// Nodes implements provider.Provider.
func (p *Provider) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	all, err := p.records(ctx, sel)
	if err != nil || len(all) == 0 {
		return nil, explain(err, "listing nodes")
	}
	list, err := p.api.CoreV1().Pods(p.namespaceOf(sel)).List(ctx, listOptions(sel))
	if err != nil {
		return nil, explain(err, "listing nodes")
	}
	pods := map[string]*corev1.Pod{}
	for i, pod := range list.Items {
		pods[pod.Namespace+"/"+pod.Name] = &list.Items[i]
	}
	var nodes []provider.Node
	for _, r := range all {
		if !r.isNetwork() {
			nodes = append(nodes, r.node(pods[r.at.Namespace+"/"+r.podName()]))
		}
	}
	return nodes, nil
}

// node builds a provider.Node from the node's stored state and its pod, which may be nil.
func (r *record) node(pod *corev1.Pod) provider.Node {
	n := provider.Node{
		ID: r.id(), Name: r.Name, Image: r.Image, Labels: r.Labels, State: r.Wanted, ExitCode: r.ExitCode, Addrs: r.Addrs, Ports: r.Ports,
		Created: r.at.CreationTimestamp.Time, HeldUntil: r.HeldUntil, Ephemeral: r.Pod != nil && !r.Claim,
	}
	if r.role() == nodespec.RoleLoadBalancer {
		n.Service = apiService + "." + r.at.Namespace + ".svc"
	}
	if r.Pod != nil && n.State == provider.StateRunning && !isRunning(pod) {
		n.State = provider.StateStopped
		if end := lastTermination(pod); end != nil {
			n.ExitCode = int(end.ExitCode)
		}
	}
	return n
}

// lookUp returns a node's stored state and its pod. The pod is nil if it does not exist.
func (p *Provider) lookUp(ctx context.Context, id string) (*record, *corev1.Pod, error) {
	r, err := p.find(ctx, id)
	if err != nil || r.Pod == nil {
		return r, nil, err
	}
	pod, err := p.api.CoreV1().Pods(r.at.Namespace).Get(ctx, r.podName(), metav1.GetOptions{})
	if err != nil {
		return r, nil, explain(apicall.Ignore(err, apierrors.IsNotFound), "looking up the pod of %s", r.Name)
	}
	return r, pod, nil
}

// isRunning reports whether commands can run in a pod. The container status is not enough: when a
// host node dies, only the pod's Ready condition changes.
func isRunning(pod *corev1.Pod) bool {
	if c := containerOf(pod); c.State.Running == nil || c.Started == nil || !*c.Started || pod.DeletionTimestamp != nil {
		return false
	}
	return readiness.PodReady(pod) || !readiness.PodHas(pod, corev1.ContainersReady)
}

// containerOf returns the status of the node's container, ignoring any containers that webhooks
// injected into the pod.
func containerOf(pod *corev1.Pod) corev1.ContainerStatus {
	if pod != nil {
		for _, c := range pod.Status.ContainerStatuses {
			if c.Name == container {
				return c
			}
		}
	}
	return corev1.ContainerStatus{}
}

// lastTermination returns the most recent termination state of the node's container, or nil.
func lastTermination(pod *corev1.Pod) *corev1.ContainerStateTerminated {
	c := containerOf(pod)
	return cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
}
