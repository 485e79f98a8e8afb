package pool_test

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// samples do what the tests of an operator typically do. They use fixed names and never clean up.
var samples = []struct {
	name string
	run  func(context.Context, *harness.Cluster)
}{
	{"stores custom resources", storesWidgets},
	{"waits for a finalizer", waitsForFinalizer},
	{"garbage-collects owned objects", collectsOwned},
	{"creates a namespace per tenant", createsTenants},
	{"grants access with RBAC", grantsAccess},
	{"is blocked by a webhook", blockedByWebhook},
	{"cordons a node", cordonsNode},
	{"runs a Job", runsJob},
	{"exposes a Deployment", exposesDeployment},
	{"writes to a volume", writesVolume},
}

const ns = metav1.NamespaceDefault

var create = metav1.CreateOptions{}

func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Name: name} }

func widget(name string, finalizers ...string) *unstructured.Unstructured {
	w := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "example.com/v1", "kind": "Widget"}}
	w.SetName(name)
	w.SetFinalizers(finalizers)
	return w
}

// widgets installs a CRD and returns its client.
func widgets(ctx context.Context, c *harness.Cluster) dynamic.ResourceInterface {
	client := must(dynamic.NewForConfig(c.Config))
	crd := &unstructured.Unstructured{}
	Expect(crd.UnmarshalJSON([]byte(`{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "widgets.example.com"},
		"spec": {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Widget", "plural": "widgets"},
			"versions": [{"name": "v1", "served": true, "storage": true, "schema": {"openAPIV3Schema": {"type": "object"}}}]}}`))).To(Succeed())
	must(client.Resource(schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}).Create(ctx, crd, create))
	all := client.Resource(schema.GroupVersionResource{Group: "example.com", Version: "v1", Resource: "widgets"}).Namespace(ns)
	Eventually(ctx, all.List).WithArguments(metav1.ListOptions{}).Should(HaveField("Items", BeEmpty()))
	return all
}

func storesWidgets(ctx context.Context, c *harness.Cluster) {
	all := widgets(ctx, c)
	for i := range 20 {
		must(all.Create(ctx, widget(fmt.Sprint("widget-", i)), create))
	}
	Expect(all.List(ctx, metav1.ListOptions{})).To(HaveField("Items", HaveLen(20)))
}

func waitsForFinalizer(ctx context.Context, c *harness.Cluster) {
	all := widgets(ctx, c)
	must(all.Create(ctx, widget("stuck", "example.com/cleanup"), create))
	Expect(all.Delete(ctx, "stuck", metav1.DeleteOptions{})).To(Succeed())
	Expect(must(all.Get(ctx, "stuck", metav1.GetOptions{})).GetDeletionTimestamp()).NotTo(BeNil())
}

func collectsOwned(ctx context.Context, c *harness.Cluster) {
	maps := c.Client.CoreV1().ConfigMaps(ns)
	owner := must(maps.Create(ctx, &corev1.ConfigMap{ObjectMeta: named("owner")}, create))
	owned := &corev1.ConfigMap{ObjectMeta: named("owned")}
	owned.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "ConfigMap", Name: owner.Name, UID: owner.UID}}
	must(maps.Create(ctx, owned, create))
	Expect(maps.Delete(ctx, owner.Name, metav1.DeleteOptions{})).To(Succeed())
	Eventually(ctx, func() error { _, err := maps.Get(ctx, owned.Name, metav1.GetOptions{}); return err }).Should(Satisfy(apierrors.IsNotFound))
}

func createsTenants(ctx context.Context, c *harness.Cluster) {
	for _, tenant := range []string{"red", "green", "blue"} {
		must(c.Client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: named(tenant)}, create))
		must(c.Client.CoreV1().Secrets(tenant).Create(ctx, &corev1.Secret{ObjectMeta: named("credentials")}, create))
	}
}

func grantsAccess(ctx context.Context, c *harness.Cluster) {
	config := rest.CopyConfig(c.Config)
	config.Impersonate.UserName = "tenant"
	pods := must(kubernetes.NewForConfig(config)).CoreV1().Pods(ns)
	list := func() error { _, err := pods.List(ctx, metav1.ListOptions{}); return err }
	Expect(list()).To(Satisfy(apierrors.IsForbidden))
	must(c.Client.RbacV1().ClusterRoleBindings().Create(ctx, &rbacv1.ClusterRoleBinding{
		ObjectMeta: named("tenant"), RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "view"},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "tenant"}},
	}, create))
	Eventually(ctx, list).Should(Succeed())
}

func blockedByWebhook(ctx context.Context, c *harness.Cluster) {
	write := func() error {
		_, err := c.Client.CoreV1().Secrets(ns).Create(ctx, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "checked-"}}, create)
		return err
	}
	Expect(write()).To(Succeed())
	must(c.Client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(ctx, &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: named("operator"),
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: "secrets.example.com", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: ns, Name: "missing"}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll},
				Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"secrets"}},
			}},
		}},
	}, create))
	Eventually(ctx, write).Should(MatchError(ContainSubstring("failed calling webhook")))
}

func cordonsNode(ctx context.Context, c *harness.Cluster) {
	node := c.Nodes(ctx)[0]
	Expect(node.Spec.Unschedulable).To(BeFalse())
	must(c.Client.CoreV1().Nodes().Patch(ctx, node.Name, types.MergePatchType, []byte(`{"spec": {"unschedulable": true}}`), metav1.PatchOptions{}))
}

func runsJob(ctx context.Context, c *harness.Cluster) {
	c.FinishJob(ctx, ns, 1, 1, harness.Command(c.Image(ctx, "busybox"), "true"))
}

func exposesDeployment(ctx context.Context, c *harness.Cluster) {
	must(c.Client.CoreV1().Services(ns).Create(ctx, harness.Service("web", "web", corev1.ServiceTypeClusterIP), create))
	c.Deploy(ctx, ns, harness.Deployment("web", 2, harness.Web(c.Image(ctx, "agnhost"))))
	Eventually(ctx, c.Client.DiscoveryV1().EndpointSlices(ns).List).WithArguments(metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=web"}).
		Should(HaveField("Items", ContainElement(HaveField("Endpoints", HaveLen(2)))))
}

func writesVolume(ctx context.Context, c *harness.Cluster) {
	must(c.Client.CoreV1().PersistentVolumeClaims(ns).Create(ctx, harness.Claim("data"), create))
	pod := harness.ClaimPod("writer", "", "data", harness.Command(c.Image(ctx, "busybox"), "mkdir", "/data/once"))
	c.FinishPod(ctx, ns, pod)
}
