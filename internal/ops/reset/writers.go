package reset

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// This file reads from the checkpoint's RBAC rules which pods can read or write an object. That finds
// operators, webhooks and provisioners without knowing any of them.

// grant is a rule that allows access in a namespace, or in all if namespace is empty.
type grant struct {
	namespace string
	rbacv1.PolicyRule
}

// grantsOf returns what a pod's ServiceAccount may do with one of the verbs.
func (b *baseline) grantsOf(pod *corev1.Pod, verbs []string) []grant {
	if b.bindings == nil { // a ClusterRoleBinding has the same fields
		b.bindings = xslices.Map(b.under(roleBindings, clusterRoleBindings), as[rbacv1.RoleBinding])
	}
	var grants []grant
	for _, binding := range b.bindings {
		role := b.state[clusterRoles+binding.RoleRef.Name]
		if binding.RoleRef.Kind == "Role" {
			role = b.state[roles+binding.Namespace+"/"+binding.RoleRef.Name]
		}
		if role == nil || !binds(binding, pod) {
			continue
		}
		for _, rule := range as[rbacv1.Role](role).Rules {
			if allows(rule, verbs) {
				grants = append(grants, grant{binding.Namespace, rule})
			}
		}
	}
	return grants
}

func binds(binding *rbacv1.RoleBinding, pod *corev1.Pod) bool {
	account := cmp.Or(pod.Spec.ServiceAccountName, "default")
	return slices.ContainsFunc(binding.Subjects, func(s rbacv1.Subject) bool {
		switch s.Kind {
		case rbacv1.GroupKind:
			return slices.Contains([]string{"system:authenticated", "system:serviceaccounts", "system:serviceaccounts:" + pod.Namespace}, s.Name)
		case rbacv1.UserKind:
			return s.Name == "system:serviceaccount:"+pod.Namespace+":"+account
		}
		return s.Name == account && cmp.Or(s.Namespace, binding.Namespace) == pod.Namespace
	})
}

var (
	readVerbs  = []string{"get", "list", "watch"}
	writeVerbs = []string{"create", "update", "patch", "delete", "deletecollection"}
)

// allows ignores Events, and reviews, which are not stored.
func allows(rule rbacv1.PolicyRule, verbs []string) bool {
	isStored := func(resource string) bool { return resource != "events" && !strings.HasSuffix(resource, "reviews") }
	return hasAny(rule.Verbs, verbs...) && slices.ContainsFunc(rule.Resources, isStored)
}

// hasAny reports whether a list of a rule has one of the values, or the wildcard.
func hasAny(list []string, values ...string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return item == "*" || slices.Contains(values, item) })
}

// mayWrite reports whether a pod may have made one of the differences.
func (b *baseline) mayWrite(pod *corev1.Pod, differences []difference) bool {
	return coversAny(b.grantsOf(pod, writeVerbs), differences)
}

func (b *baseline) mayRead(pod *corev1.Pod, differences []difference) bool {
	return coversAny(b.grantsOf(pod, readVerbs), differences)
}

func coversAny(grants []grant, differences []difference) bool {
	return slices.ContainsFunc(grants, func(g grant) bool { return slices.ContainsFunc(differences, g.covers) })
}

func (g grant) covers(d difference) bool {
	o := describe(d.object())
	kind := schema.FromAPIVersionAndKind(o.APIVersion, o.Kind)
	resource := resourceOf(d.object(), kind)
	resources := []string{resource, resource + "/scale", "*/scale", resource + "/eviction"}
	if slices.ContainsFunc(d.fields, isStatus) {
		resources = append(resources, resource+"/status", "*/status")
	}
	return (g.namespace == "" || g.namespace == o.Namespace) &&
		hasAny(g.APIGroups, kind.Group) && hasAny(g.Resources, resources...) &&
		(len(g.ResourceNames) == 0 || slices.Contains(g.ResourceNames, o.Name))
}

func resourceOf(o *object, kind schema.GroupVersionKind) string {
	if o.isCustom() { // GROUP/PLURAL/...
		return strings.Split(o.key, "/")[1]
	}
	plural, _ := meta.UnsafeGuessKindToResource(kind)
	return plural.Resource
}
