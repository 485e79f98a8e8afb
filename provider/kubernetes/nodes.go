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

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// withoutPod are the roles of machines that are a record alone, or a Service.
var withoutPod = []nodespec.Role{nodespec.RoleLock, nodespec.RoleFault, nodespec.RoleLoadBalancer}

// CreateNode implements provider.Provider.
func (p *Provider) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	r := &record{
		Name: spec.Name, Labels: spec.Labels, Image: spec.Image, Network: spec.Network, Addrs: spec.Addrs, Ports: spec.Ports, Wanted: provider.StateCreated,
	}
	// The namespace has the cluster's name already, and a StatefulSet's must be short.
	part := objectName(strings.TrimLeft(strings.TrimPrefix(spec.Name, spec.Labels[p.opt.ClusterLabel]), "-"))
	var err error
	if slices.Contains(withoutPod, r.role()) {
		err = p.createHeld(ctx, r, part)
	} else {
		err = p.createWithPod(ctx, r, part, spec)
	}
	return r.node(nil), explain(err, "creating node %q", spec.Name)
}

// createHeld makes a record that stands for work of this process.
func (p *Provider) createHeld(ctx context.Context, r *record, part string) error {
	r.HeldUntil = time.Now().Add(holdTime)
	if err := p.keep(ctx, r, part); err != nil {
		return err
	}
	go p.hold(context.WithoutCancel(ctx), r.id())
	return nil
}

func (p *Provider) createWithPod(ctx context.Context, r *record, part string, spec provider.NodeSpec) error {
	if len(spec.Ports) > 0 || len(spec.Mounts) > 0 || spec.User != "" {
		return provider.Unable("a pod has no ports, folders or users of this machine")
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
	if err := p.keep(ctx, r, part); err != nil {
		return err
	}
	set, ns, create := r.statefulSet(spec, img), r.at.Namespace, metav1.CreateOptions{}
	// Whatever refuses the pod would tell its controller alone.
	if err = p.admits(ctx, ns, set.Spec.Template.Spec); err == nil && r.Claim {
		err = errorOf(p.api.CoreV1().PersistentVolumeClaims(ns).Create(ctx, r.claim(class, p.diskSize), create))
	}
	if err != nil {
		return err
	}
	return cmp.Or(
		errorOf(p.api.CoreV1().Secrets(ns).Create(ctx, r.secret(spec.Env), create)),
		errorOf(p.api.AppsV1().StatefulSets(ns).Create(ctx, set, create)),
	)
}

// admits asks whether a pod could be made. A new namespace gets its service account a moment later.
func (p *Provider) admits(ctx context.Context, ns string, spec corev1.PodSpec) error {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{GenerateName: "kluster-"}, Spec: spec}
	return until(ctx, func() (bool, error) {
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
	list, err := p.api.CoreV1().Pods(p.namespaceOf(sel)).List(ctx, listing(sel))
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

// node is a record with the state of its pod, which may be nil.
func (r *record) node(pod *corev1.Pod) provider.Node {
	n := provider.Node{
		ID: r.id(), Name: r.Name, Image: r.Image, Labels: r.Labels, State: r.Wanted, ExitCode: r.ExitCode, Addrs: r.Addrs, Ports: r.Ports,
		Created: r.at.CreationTimestamp.Time, HeldUntil: r.HeldUntil, Ephemeral: r.Pod != nil && !r.Claim,
	}
	if r.role() == nodespec.RoleLoadBalancer {
		n.Service = apiService + "." + r.at.Namespace + ".svc"
	}
	if r.Pod != nil && n.State == provider.StateRunning && !runs(pod) {
		n.State = provider.StateStopped
		if end := lastEnd(pod); end != nil {
			n.ExitCode = int(end.ExitCode)
		}
	}
	return n
}

// lookUp gives a node's record and its pod, nil if it has none now.
func (p *Provider) lookUp(ctx context.Context, id string) (*record, *corev1.Pod, error) {
	r, err := p.find(ctx, id)
	if err != nil || r.Pod == nil {
		return r, nil, err
	}
	pod, err := p.api.CoreV1().Pods(r.at.Namespace).Get(ctx, r.podName(), metav1.GetOptions{})
	if err != nil {
		return r, nil, explain(ignore(err, apierrors.IsNotFound), "looking up the pod of %s", r.Name)
	}
	return r, pod, nil
}

// runs reports whether commands can run in a pod. When its host node dies, a controller takes
// its readiness, and all else stays as the kubelet last said.
func runs(pod *corev1.Pod) bool {
	if c := containerOf(pod); c.State.Running == nil || c.Started == nil || !*c.Started || pod.DeletionTimestamp != nil {
		return false
	}
	return has(pod, corev1.PodReady) || !has(pod, corev1.ContainersReady)
}

func has(pod *corev1.Pod, kind corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// containerOf is the status of the node's container; webhooks may add others.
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

// lastEnd is how the node's container ended last, nil if it never has.
func lastEnd(pod *corev1.Pod) *corev1.ContainerStateTerminated {
	c := containerOf(pod)
	return cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
}
