package kubernetes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Names of the Service and Secret that pods in the host cluster use to access a nested cluster.
const apiService, kubeconfigSecret = "api", "kubeconfig"

// startBalancer creates the Service that load-balances the cluster's API servers. An HAProxy pod
// would be worse, because the host node that runs it would be a single point of failure.
func (p *Provider) startBalancer(ctx context.Context, r *record) error {
	service := &corev1.Service{ObjectMeta: r.owned(apiService), Spec: corev1.ServiceSpec{
		Selector: controlPlanes, Ports: []corev1.ServicePort{{Name: "https", Port: nodespec.APIPort, TargetPort: intstr.FromInt32(nodespec.APIServerPort)}},
	}}
	if _, err := p.api.CoreV1().Services(r.at.Namespace).Create(ctx, service, metav1.CreateOptions{}); apicall.Ignore(err, apierrors.IsAlreadyExists) != nil {
		return err
	}
	return p.change(ctx, r.id(), markRunning)
}

// ShareKubeconfig implements provider.HostCluster.
func (p *Provider) ShareKubeconfig(ctx context.Context, balancerID string, conf []byte) error {
	r, err := p.find(ctx, balancerID)
	if err != nil {
		return err
	}
	secret := &corev1.Secret{ObjectMeta: r.owned(kubeconfigSecret), Data: map[string][]byte{"config": conf}}
	secrets := p.api.CoreV1().Secrets(r.at.Namespace)
	if _, err = secrets.Create(ctx, secret, metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) { // the certificates were renewed
		_, err = secrets.Update(ctx, secret, metav1.UpdateOptions{})
	}
	return explain(err, "writing Secret %s", kubeconfigSecret)
}

// owned returns object metadata with an owner reference to r's ConfigMap, so that Kubernetes
// deletes the object along with the ConfigMap.
func (r *record) owned(name string) metav1.ObjectMeta {
	meta := r.meta()
	meta.Name, meta.OwnerReferences = name, []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: r.at.Name, UID: r.at.UID}}
	return meta
}
