package diagnose

import (
	"cmp"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

const kindService = "Service"

// referencePaths lists where objects name others, for the references that Kubernetes does not complain
// about. A reference without a kind is to a Service.
var referencePaths = map[string][]string{
	"ValidatingWebhookConfiguration": {"webhooks.clientConfig.service"},
	"MutatingWebhookConfiguration":   {"webhooks.clientConfig.service"},
	"CustomResourceDefinition":       {"spec.conversion.webhook.clientConfig.service"},
	"Ingress":                        {"spec.defaultBackend.service", "spec.rules.http.paths.backend.service"},
	"HTTPRoute":                      {"spec.parentRefs", "spec.rules.backendRefs"},
	"GRPCRoute":                      {"spec.parentRefs", "spec.rules.backendRefs"},
	"RoleBinding":                    {"roleRef"},
	"ClusterRoleBinding":             {"roleRef"},
}

// targetResources maps the kinds that references are checked for to their resources.
var targetResources = map[string]string{
	kindService:   "services",
	"Gateway":     "gateways.gateway.networking.k8s.io",
	"Role":        "roles.rbac.authorization.k8s.io",
	"ClusterRole": "clusterroles.rbac.authorization.k8s.io",
}

type reference struct{ kind, namespace, name string }

func referencesOf(o *unstructured.Unstructured) []reference {
	var all []reference
	for _, at := range referencePaths[o.GetKind()] {
		for _, fields := range objectsAt(o.Object, strings.Split(at, ".")) {
			kind, _ := fields["kind"].(string)
			namespace, _ := fields["namespace"].(string)
			name, _ := fields["name"].(string)
			if kind != "ClusterRole" {
				namespace = cmp.Or(namespace, o.GetNamespace())
			}
			all = append(all, reference{cmp.Or(kind, kindService), namespace, name})
		}
	}
	return xslices.Distinct(all)
}

// objectsAt follows a path in decoded JSON, through all items of any list.
func objectsAt(value any, fields []string) []map[string]any {
	switch value := value.(type) {
	case []any:
		return xslices.FlatMap(value, func(item any) []map[string]any { return objectsAt(item, fields) })
	case map[string]any:
		if len(fields) == 0 {
			return []map[string]any{value}
		}
		return objectsAt(value[fields[0]], fields[1:])
	}
	return nil
}

func serviceOf(o *unstructured.Unstructured) *corev1.ServiceSpec {
	if o.GetAPIVersion() != "v1" || o.GetKind() != kindService {
		return nil
	}
	var service corev1.Service
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &service) // the API server has validated it
	return &service.Spec
}

// errorPart returns what the API server's errors say when it calls a webhook behind a Service.
func errorPart(namespace, service string) string {
	return "https://" + service + "." + namespace + ".svc"
}

// danglingReferences reports the references to objects that do not exist. The target of a deleted object
// may have been deleted with it. An add-on may never have had the target: kluster's MetalLB has no webhook.
func danglingReferences(v *view) []Cause {
	exists, existed := map[reference]bool{}, map[reference]bool{}
	for _, o := range v.Objects {
		self := reference{o.Kind, o.Namespace, o.Name}
		existed[self] = true
		exists[self] = exists[self] || o.Gone.IsZero()
	}
	var causes []Cause
	for _, o := range v.Objects {
		for _, to := range o.references {
			isDeleted := !o.Deleted.IsZero() || v.isTerminating(o.Namespace, v.Now)
			isByDesign := o.isSystem && !existed[to]
			if exists[to] || isDeleted && existed[to] || isByDesign || !o.isSettled(v) {
				continue
			}
			if v.HasAll != nil && v.HasAll(targetResources[to.kind], to.namespace) {
				target := to.kind + " " + path.Join(to.namespace, to.name)
				c := o.cause(KindReference, "refers to "+target+", which does not exist")
				c.message = errorPart(to.namespace, to.name)
				causes = append(causes, c)
			}
		}
	}
	return causes
}

// isSettled is false for an object that was deleted before what it refers to had the time to appear.
func (o Object) isSettled(v *view) bool { return o.Deleted.IsZero() || o.hasLasted(v, o.Created) }

// emptyServices reports the Services that route to no pod.
func emptyServices(v *view) []Cause {
	if !v.HasAllPods {
		return nil
	}
	webhooks := map[reference]Object{}
	for _, o := range v.Objects {
		for _, to := range o.references {
			if o.Namespace == "" && o.Deleted.IsZero() {
				webhooks[to] = o
			}
		}
	}
	var causes []Cause
	for _, o := range v.Objects {
		if o.service == nil || len(o.service.Selector) == 0 || !o.isSettled(v) {
			continue
		}
		webhook, isNeeded := webhooks[reference{kindService, o.Namespace, o.Name}]
		isNeeded = isNeeded && o.Deleted.IsZero()
		problem := serviceProblem(v, o, isNeeded)
		if problem == "" {
			continue
		}
		c := o.cause(KindReference, "has no endpoints: "+problem)
		if isNeeded {
			c.Text += "; " + webhook.String() + " needs it"
			c.tier, c.message = preparedTier, errorPart(o.Namespace, o.Name)
		}
		causes = append(causes, c)
	}
	return causes
}

// serviceProblem returns why a Service has no endpoints, or "". Unless a webhook needs the Service, its
// pods may be scaled to zero, and those that are not Ready have their own causes.
func serviceProblem(v *view, service Object, isNeeded bool) string {
	selector := labels.SelectorFromValidatedSet(service.service.Selector)
	pods := xslices.Filter(v.Pods, func(pod corev1.Pod) bool {
		return pod.Namespace == service.Namespace && selector.Matches(labels.Set(pod.Labels))
	})
	createsPods := func(o Object) bool {
		return o.Namespace == service.Namespace && selector.Matches(labels.Set(o.podLabels))
	}
	serves := func(pod corev1.Pod) bool {
		isReady := conditionOf(&pod, corev1.PodReady).Status == corev1.ConditionTrue
		return pod.DeletionTimestamp == nil && (isReady || service.service.PublishNotReadyAddresses)
	}
	switch {
	case len(pods) == 0 && !slices.ContainsFunc(v.Objects, createsPods):
		return "no pod has the labels " + labels.Set(service.service.Selector).String()
	case isNeeded && !slices.ContainsFunc(pods, serves):
		return "it has no Ready pod"
	}
	for _, port := range service.service.Ports {
		if name := port.TargetPort.StrVal; name != "" && len(pods) > 0 && !hasPort(pods, name) {
			return "its pods have no port named " + name
		}
	}
	return ""
}

func hasPort(pods []corev1.Pod, name string) bool {
	for _, pod := range pods {
		for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
			if slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool { return p.Name == name }) {
				return true
			}
		}
	}
	return false
}
