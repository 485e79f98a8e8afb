package kubernetes

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/manual"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Role is the YAML manifest of a ClusterRole with all the permissions that this provider needs.
//
//go:embed role.yaml
var Role []byte

// checks lists the checks to run on the host cluster. Each returns a summary and an optional
// warning, or an error if it fails. The advice field tells the user how to fix a failure.
var checks = []struct {
	name   string
	run    func(*Provider, context.Context) (found, warning string, err error)
	advice string
}{
	{"rights", (*Provider).checkPermissions, "ask your cluster administrator for the ClusterRole in " + manual.Link(manual.HostCluster)},
	{"pod security", (*Provider).checkAdmission, "exempt the " + namespacePrefix + "* namespaces from the admission policy, because nodes run as privileged pods"},
	{"kernel", (*Provider).checkKernels, "use host nodes with Linux " + oldestKernel + " or newer"},
	{"registry", (*Provider).checkRegistry, "log in to the registry, or set " + registryVariable + " to a different one"},
	{"storage", (*Provider).checkStorage, "set " + classVariable + " to a class listed by kubectl get storageclasses"},
	{"free capacity", (*Provider).checkCapacity, "fix the failed checks above first"},
}

// Examine implements provider.HostCluster.
func (p *Provider) Examine(ctx context.Context) []provider.Finding {
	var all []provider.Finding
	for _, c := range checks {
		found, advice, err := c.run(p, ctx)
		if err != nil {
			found, advice = err.Error(), c.advice
		}
		all = append(all, provider.Finding{Name: c.name, Found: found, Advice: advice, Fatal: err != nil})
	}
	return all
}

func (p *Provider) checkPermissions(ctx context.Context) (found, warning string, err error) {
	var role rbacv1.ClusterRole
	if err := yaml.UnmarshalStrict(Role, &role); err != nil {
		return "", "", err
	}
	var missing []string
	for _, rule := range role.Rules {
		for _, kind := range rule.Resources {
			denied, err := p.denied(ctx, rule, kind)
			if err != nil {
				return "", "", err
			}
			if len(denied) > 0 {
				missing = append(missing, strings.Join(denied, ", ")+" "+kind)
			}
		}
	}
	if len(missing) > 0 {
		return "", "", errors.New("missing permissions: " + strings.Join(missing, "; "))
	}
	return "all required permissions granted", "", nil
}

// denied returns the verbs in rule that the user is not allowed to use on the resource kind.
func (p *Provider) denied(ctx context.Context, rule rbacv1.PolicyRule, kind string) (verbs []string, err error) {
	kind, part, _ := strings.Cut(kind, "/")
	for _, verb := range rule.Verbs {
		review := &authorizationv1.SelfSubjectAccessReview{}
		review.Spec.ResourceAttributes = &authorizationv1.ResourceAttributes{Group: rule.APIGroups[0], Resource: kind, Subresource: part, Verb: verb}
		if review, err = p.api.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{}); err != nil {
			return nil, err
		}
		if !review.Status.Allowed {
			verbs = append(verbs, verb)
		}
	}
	return verbs, nil
}

// checkAdmission dry-runs the creation of a namespace and a pod. A dry run does not create the
// namespace, so the pod is tried in "default" instead. Pod Security may reject the pod there even
// though it would be allowed in kluster's own namespace.
func (p *Provider) checkAdmission(ctx context.Context) (found, warning string, err error) {
	_, err = p.api.CoreV1().Namespaces().Create(ctx, newNamespace(namespacePrefix+"doctor"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if apicall.Ignore(err, apierrors.IsAlreadyExists) != nil {
		return "", "", err
	}
	sample := &record{at: metav1.ObjectMeta{Name: "doctor"}}
	err = p.admits(ctx, metav1.NamespaceDefault, sample.podSpec(provider.NodeSpec{}, image{ref: nodespec.ImageRepository}))
	if err != nil && strings.Contains(err.Error(), "violates PodSecurity") {
		return "enforced, but privileged namespaces are allowed", "", nil
	}
	return "privileged pods are admitted", "", err
}

// oldestKernel is the minimum kernel version. Older kernels lack the overlayfs options that a
// node's root file system needs.
const oldestKernel = "4.19"

// kernelRelease matches the major and minor version of a kernel, as in "3.10.0-1160.el7.x86_64".
var kernelRelease = regexp.MustCompile(`^\d+\.\d+`)

func (p *Provider) checkKernels(ctx context.Context) (found, warning string, err error) {
	all, err := p.machines(ctx)
	kernels := map[string]bool{}
	for _, n := range schedulable(all) {
		info := n.Status.NodeInfo
		if v := "v" + kernelRelease.FindString(info.KernelVersion); semver.IsValid(v) && semver.Compare(v, "v"+oldestKernel) < 0 {
			return "", "", fmt.Errorf("host node %s runs kernel %s, which is too old", n.Name, info.KernelVersion)
		}
		kernels[info.KernelVersion+" on "+info.Architecture] = true
	}
	return cmp.Or(strings.Join(slices.Sorted(maps.Keys(kernels)), ", "), "no schedulable host nodes"), "", err
}

func (p *Provider) checkRegistry(ctx context.Context) (found, warning string, err error) {
	own, err := p.registry(ctx)
	if own.Here == "" {
		return "no registry configured", "set " + registryVariable + " to a registry that you can push to and the host nodes can pull from, or preload the node image on them", err
	}
	if _, err = p.pulled(ctx, location{Registry: own.Below(nodespec.ImageRepository), own: true}); errors.Is(err, provider.ErrNotFound) {
		err = nil
	}
	return own.Here + " is reachable", "", err
}

func (p *Provider) checkStorage(ctx context.Context) (found, warning string, err error) {
	class, err := p.storageClass(ctx)
	if class == "" {
		return "no default StorageClass", "set " + classVariable + " to a StorageClass; without one, nodes cannot be stopped and lose their disks when their pods are deleted", err
	}
	return fmt.Sprintf("one %s PVC per node, in StorageClass %s", &p.diskSize, class), "", nil
}

// checkCapacity checks the host cluster's free capacity. Low capacity is only a warning, because
// the host cluster may scale up.
func (p *Provider) checkCapacity(ctx context.Context) (found, warning string, err error) {
	all, err := p.machines(ctx)
	if err != nil {
		return "", "", err
	}
	pods, err := p.api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"})
	if err != nil {
		return "", "", err
	}
	usable := schedulable(all)
	fit := freeCapacity(usable, pods.Items, controlPlaneRequests)
	if fit < 3 {
		warning = "additional nodes will stay Pending until the host cluster has free capacity"
	}
	return fmt.Sprintf("%d control planes or %d workers on %d host nodes", fit, freeCapacity(usable, pods.Items, otherRequests), len(usable)), warning, nil
}

// freeCapacity returns how many more pods with the given requests fit on the host nodes.
func freeCapacity(machines []corev1.Node, pods []corev1.Pod, each corev1.ResourceList) (all int64) {
	cpu, memory, count := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, pod := range pods {
		on := pod.Spec.NodeName
		count[on]++
		for _, c := range pod.Spec.Containers {
			cpu[on] += c.Resources.Requests.Cpu().MilliValue()
			memory[on] += c.Resources.Requests.Memory().Value()
		}
	}
	for _, n := range machines {
		has := n.Status.Allocatable
		all += max(0, min(has.Pods().Value()-count[n.Name],
			(has.Cpu().MilliValue()-cpu[n.Name])/each.Cpu().MilliValue(), (has.Memory().Value()-memory[n.Name])/each.Memory().Value()))
	}
	return all
}
