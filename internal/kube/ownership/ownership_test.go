package ownership

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

func TestIsUsers(t *testing.T) {
	const static = "annotations: {kubernetes.io/config.mirror: a}, "
	for name, c := range map[string]struct {
		metadata string
		want     bool
	}{
		"CoreDNS":        {"managedFields: [{manager: kubeadm, operation: Update}]", false},
		"edited CoreDNS": {"managedFields: [{manager: kubectl-edit}, {manager: kubeadm, operation: Update}]", false},
		"add-on":         {"managedFields: [{manager: kluster, operation: Apply}]", false},
		"probe pod":      {"labels: {app.kubernetes.io/managed-by: kluster}", false},
		"API server":     {static + "labels: {component: kube-apiserver, tier: control-plane}", false},

		"applied by Argo CD":       {"managedFields: [{manager: argocd-controller, operation: Apply}]", true},
		"without field managers":   {"", true},
		"installed by Helm":        {"labels: {app.kubernetes.io/managed-by: Helm}", true},
		"patched by kluster":       {"managedFields: [{manager: kluster, operation: Update}]", true},
		"similar manager name":     {"managedFields: [{manager: klusterlet, operation: Apply}]", true},
		"second scheduler, static": {static + "labels: {component: scheduler, tier: control-plane}", true},
		"etcd of a chart":          {"labels: {component: etcd}", true},
	} {
		t.Run(name, func(t *testing.T) {
			var o metav1.ObjectMeta
			if err := yaml.UnmarshalStrict([]byte("{namespace: kube-system, "+c.metadata+"}"), &o); err != nil {
				t.Fatal(err)
			}
			if got := IsUsers(&o); got != c.want {
				t.Errorf("IsUsers({%s}) = %t, want %t", c.metadata, got, c.want)
			}
		})
	}
}
