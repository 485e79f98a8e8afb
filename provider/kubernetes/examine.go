package kubernetes

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Role is a ClusterRole with all rights that this provider uses.
//
//go:embed role.yaml
var Role []byte

// checks are those of a host cluster. Each says what it found, and what to do about a warning;
// an error is a failure, for which there is advice here.
var checks = []struct {
	name   string
	look   func(*Provider, context.Context) (found, warning string, err error)
	advice string
}{
	{"rights", (*Provider).checkRights, "ask for the ClusterRole of docs/host-cluster.md"},
	{"pod security", (*Provider).checkAdmission, "nodes are privileged pods: have namespaces " + namespacePrefix + "* exempted from that policy"},
	{"kernel", (*Provider).checkKernels, "use host nodes with Linux " + oldestKernel.String() + " or newer"},
	{"registry", (*Provider).checkRegistry, "log in to it, or set " + registryVariable + " to another"},
	{"storage", (*Provider).checkStorage, "set " + classVariable + " to one of: kubectl get storageclasses"},
	{"free capacity", (*Provider).checkCapacity, "mend the checks above first"},
}

// Examine implements provider.HostCluster.
func (p *Provider) Examine(ctx context.Context) []provider.Finding {
	var all []provider.Finding
	for _, c := range checks {
		found, advice, err := c.look(p, ctx)
		if err != nil {
			found, advice = err.Error(), c.advice
		}
		all = append(all, provider.Finding{Name: c.name, Found: found, Advice: advice, Fatal: err != nil})
	}
	return all
}

func (p *Provider) checkRights(ctx context.Context) (found, warning string, err error) {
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
		return "", "", errors.New("you may not " + strings.Join(missing, "; "))
	}
	return "all that kluster uses", "", nil
}

// denied are the verbs of a rule that the user lacks for one of its resources.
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

// checkAdmission makes dry runs. That of a pod needs a namespace that exists, where Pod Security
// may refuse what the label of a cluster's own allows.
func (p *Provider) checkAdmission(ctx context.Context) (found, warning string, err error) {
	_, err = p.api.CoreV1().Namespaces().Create(ctx, newNamespace(namespacePrefix+"doctor"), metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if ignore(err, apierrors.IsAlreadyExists) != nil {
		return "", "", err
	}
	sample := &record{at: metav1.ObjectMeta{Name: "doctor"}}
	err = p.admits(ctx, metav1.NamespaceDefault, sample.podSpec(provider.NodeSpec{}, image{ref: nodespec.ImageRepository}))
	if err != nil && strings.Contains(err.Error(), "violates PodSecurity") {
		return "enforced, and a namespace may have the level privileged", "", nil
	}
	return "privileged pods are admitted", "", err
}

// oldestKernel knows the options of overlayfs that a node's root is mounted with.
var oldestKernel = version.MajorMinor(4, 19)

func (p *Provider) checkKernels(ctx context.Context) (found, warning string, err error) {
	all, err := p.machines(ctx)
	kernels := map[string]bool{}
	for _, n := range takingPods(all) {
		info := n.Status.NodeInfo
		if v, err := version.ParseGeneric(info.KernelVersion); err == nil && v.LessThan(oldestKernel) {
			return "", "", fmt.Errorf("%s has %s", n.Name, info.KernelVersion)
		}
		kernels[info.KernelVersion+" on "+info.Architecture] = true
	}
	return cmp.Or(strings.Join(slices.Sorted(maps.Keys(kernels)), ", "), "no host node takes pods"), "", err
}

func (p *Provider) checkRegistry(ctx context.Context) (found, warning string, err error) {
	own, err := p.registry(ctx)
	if own.Here == "" {
		return "none is known", "set " + registryVariable + " to one that you may push to and the host nodes pull from, unless they get the node image otherwise", err
	}
	if _, err = p.pulled(ctx, place{Registry: own.Below(nodespec.ImageRepository), own: true}); errors.Is(err, provider.ErrNotFound) {
		err = nil
	}
	return own.Here + " answers", "", err
}

func (p *Provider) checkStorage(ctx context.Context) (found, warning string, err error) {
	class, err := p.storageClass(ctx)
	if class == "" {
		return "no default StorageClass", "nodes lose their disks with their pods, and cannot be stopped; " + classVariable + " names a class", err
	}
	return fmt.Sprintf("a claim of %s in class %s for each node", &p.diskSize, class), "", nil
}

// checkCapacity only warns, since a host cluster may grow.
func (p *Provider) checkCapacity(ctx context.Context) (found, warning string, err error) {
	all, err := p.machines(ctx)
	if err != nil {
		return "", "", err
	}
	pods, err := p.api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"})
	if err != nil {
		return "", "", err
	}
	usable := takingPods(all)
	fit := room(usable, pods.Items, controlPlaneRequests)
	if fit < 3 {
		warning = "pods of further nodes wait until the host cluster has room"
	}
	return fmt.Sprintf("%d control planes or %d workers on %d host nodes", fit, room(usable, pods.Items, otherRequests), len(usable)), warning, nil
}

// room is how many pods with these requests fit beside the others.
func room(machines []corev1.Node, pods []corev1.Pod, each corev1.ResourceList) (all int64) {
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
