package relocate

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	root        = "/registry/"
	nodesPrefix = "minions/"
)

// rule describes the special handling that some objects need, beyond the translation of names and
// addresses.
type rule struct {
	// key is an etcd key relative to /registry/. With a trailing slash, it matches as a prefix.
	key string
	// drop is true for objects to delete, because the new cluster recreates them.
	drop bool
	// data is true for ConfigMaps, Secrets and Events, where node names and IPs are not replaced.
	data bool
	// perNode marks objects that are named after a node. They are dropped if the node is dropped.
	perNode bool
	// needed is true if the restore must fail when the object cannot be decoded.
	needed bool
	// The before hook edits an object before node names are replaced. A nil result drops the object.
	before func(m *Move, text []byte) ([]byte, error)
}

// rules are tried in order.
var rules = []rule{
	{key: "masterleases/", drop: true},
	{key: "peerserverleases/", drop: true},
	{key: "leases/kube-node-lease/", drop: true},
	{key: "services/endpoints/default/kubernetes", drop: true},
	{key: "endpointslices/default/kubernetes", drop: true},
	{key: "volumeattachments/", drop: true},
	{key: nodesPrefix, perNode: true, needed: true, before: edit((*Move).node)},
	{key: "csinodes/", perNode: true},
	{key: "pods/", needed: true, before: edit((*Move).pod)},
	{key: "persistentvolumes/", needed: true},
	{key: "leases/", before: edit((*Move).lease)},
	{key: "services/endpoints/", before: edit((*Move).endpoints)},
	{key: "endpointslices/", before: edit((*Move).endpointSlice)},
	{key: "metallb.io/ipaddresspools/metallb-system/kluster", before: edit((*Move).pool)},
	{key: "configmaps/kube-system/kube-proxy", data: true, needed: true, before: edit((*Move).proxyConfig)},
	{key: "configmaps/", data: true, before: edit((*Move).configMap)},
	{key: "secrets/", data: true, before: edit((*Move).secret)},
	{key: "events/", data: true},
}

func ruleOf(key string) rule {
	key = strings.TrimPrefix(key, root)
	for prefix := range PodNetworkState {
		if strings.HasPrefix(key, prefix) {
			return rule{drop: true}
		}
	}
	for _, r := range rules {
		if key == r.key || strings.HasSuffix(r.key, "/") && strings.HasPrefix(key, r.key) {
			return r
		}
	}
	return rule{}
}

// edit adapts a function that edits a typed object into one that edits JSON. If change() returns
// false, the object is dropped.
func edit[T any](change func(*Move, *T) bool) func(*Move, []byte) ([]byte, error) {
	return func(m *Move, text []byte) ([]byte, error) {
		o := new(T)
		if err := json.Unmarshal(text, o); err != nil || !change(m, o) {
			return nil, err
		}
		return json.Marshal(o)
	}
}

// node marks a restored Node as NotReady, keeping its labels, taints and pod CIDRs. The kubelet
// then updates the Node's status immediately instead of after ten seconds.
func (m *Move) node(n *corev1.Node) bool {
	replacement, ok := m.Heirs[n.Name]
	if !ok {
		return true // a simulated node
	}
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		transient := t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable
		return transient || t.Key == "node-role.kubernetes.io/control-plane" && !slices.Contains(replacement.Taints, t.Key)
	})
	maps.DeleteFunc(n.Labels, func(key, _ string) bool {
		class, ok := strings.CutPrefix(key, addonspec.OCILabel)
		return ok && !slices.Contains(replacement.Classes, class)
	})
	if strings.HasPrefix(n.Spec.ProviderID, "kind://") { // it names the old cluster and node
		n.Spec.ProviderID = ""
	}
	n.Status.Conditions = []corev1.NodeCondition{{
		Type: corev1.NodeReady, Status: corev1.ConditionFalse, Reason: "Restored", Message: "the kubelet has not reported yet",
		LastHeartbeatTime: metav1.Now(), LastTransitionTime: metav1.Now(),
	}}
	n.Status.Images, n.Status.VolumesInUse, n.Status.VolumesAttached, n.Status.NodeInfo.BootID = nil, nil, nil, ""
	return true
}

// pod resets a pod's status so that it starts again on the corresponding new node. If its node was
// dropped, the pod is rescheduled. Completed pods do not run again.
func (m *Move) pod(p *corev1.Pod) bool {
	if _, ok := m.Heirs[p.Spec.NodeName]; !ok {
		return true
	}
	owner, gone := metav1.GetControllerOf(p), m.gone.Has(p.Spec.NodeName)
	switch {
	case p.Annotations[corev1.MirrorPodAnnotationKey] != "", gone && owner != nil && owner.Kind == "DaemonSet":
		return false
	case p.Status.Phase == corev1.PodSucceeded, p.Status.Phase == corev1.PodFailed:
		return true
	case gone && p.DeletionTimestamp == nil:
		p.Spec.NodeName = ""
	}
	if readiness.PodReady(p) {
		m.Ready = append(m.Ready, *p.DeepCopy())
	}
	ClearStatus(p)
	for _, name := range PodNetworkAnnotations {
		delete(p.Annotations, name)
	}
	return true
}

// ClearStatus resets a pod's status to Pending.
func ClearStatus(p *corev1.Pod) {
	p.Status = corev1.PodStatus{
		Phase: corev1.PodPending, QOSClass: p.Status.QOSClass, ResourceClaimStatuses: p.Status.ResourceClaimStatuses,
		// Keep the conditions of readiness gates, because their controller may not set them again.
		Conditions: slices.DeleteFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
			return !slices.Contains(p.Spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: c.Type})
		}),
	}
}

// lease releases a Lease, so that the next holder does not have to wait for it to expire.
func (*Move) lease(l *coordinationv1.Lease) bool {
	l.Spec.HolderIdentity = new("")
	return l.Labels["apiserver.kubernetes.io/identity"] == ""
}

func isPod(r *corev1.ObjectReference) bool { return r != nil && r.Kind == "Pod" }

// endpointSlice removes the endpoints of pods, because the old IPs may be assigned to other pods.
// The endpoints return when the pods are Ready again.
func (m *Move) endpointSlice(s *discoveryv1.EndpointSlice) bool {
	if s.Labels[discoveryv1.LabelManagedBy] == "endpointslice-controller.k8s.io" {
		s.Endpoints = nil
	}
	return true
}

//nolint:staticcheck // clusters still store Endpoints
func (*Move) endpoints(e *corev1.Endpoints) bool {
	e.Subsets = slices.DeleteFunc(e.Subsets, func(s corev1.EndpointSubset) bool {
		return slices.ContainsFunc(slices.Concat(s.Addresses, s.NotReadyAddresses), func(a corev1.EndpointAddress) bool { return isPod(a.TargetRef) })
	})
	return true
}

func (m *Move) pool(p *unstructured.Unstructured) bool {
	ranges := xslices.Map(m.to.Pool, nodespec.AddrRange.String)
	return len(ranges) > 0 && unstructured.SetNestedStringSlice(p.Object, ranges, "spec", "addresses") == nil
}

func (m *Move) proxyConfig(c *corev1.ConfigMap) bool {
	for key, text := range c.Data {
		c.Data[key] = strings.ReplaceAll(text, "//"+m.from.APIHost+":", "//"+m.to.APIHost+":")
	}
	return true
}

func (m *Move) newCA() bool { return !bytes.Equal(m.from.CA, m.to.CA) }

// configMap updates ConfigMaps if the CA has changed. It writes the new CA to kube-root-ca.crt, and
// drops extension-apiserver-authentication so that the API server recreates it without the old CA.
func (m *Move) configMap(c *corev1.ConfigMap) bool {
	if m.newCA() && c.Name == "kube-root-ca.crt" {
		c.Data = map[string]string{"ca.crt": string(m.to.CA)}
	}
	return !m.newCA() || c.Namespace != metav1.NamespaceSystem || c.Name != "extension-apiserver-authentication"
}

// secret removes the token from a service account Secret if the CA has changed, so that the
// controller manager signs a new token.
func (m *Move) secret(s *corev1.Secret) bool {
	if m.newCA() && s.Type == corev1.SecretTypeServiceAccountToken {
		delete(s.Data, corev1.ServiceAccountTokenKey)
	}
	return true
}
