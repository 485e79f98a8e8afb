package snapshots_test

import (
	"context"
	"path"
	"regexp"

	. "github.com/onsi/ginkgo/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// ofMachines matches the objects that are recreated along with the nodes, as static pods and
// DaemonSet pods are.
var ofMachines = regexp.MustCompile(`^(events|nodes|csinodes|leases|componentstatuses|servicel2statuses|configurationstates)/` +
	`|^endpoints(lices)?/default/kubernetes$|^secrets/kube-system/bootstrap-token-`)

// ofCA matches the objects that are recreated for a new CA.
var ofCA = regexp.MustCompile(`^clustertrustbundles/|/extension-apiserver-authentication$`)

// objects returns the UID and generation of every API object that ofMachines does not match. For
// objects in the default namespace it also returns the content, without node-specific fields.
func objects(ctx context.Context, c *harness.Cluster) map[string]any {
	GinkgoHelper()
	conf := rest.CopyConfig(c.Config)
	conf.WarningHandler = rest.NoWarnings{}
	client, all := must(dynamic.NewForConfig(conf)), map[string]any{}
	listable := discovery.FilteredBy(discovery.SupportsAllVerbs{Verbs: []string{"list"}}, must(c.Client.Discovery().ServerPreferredResources()))
	for resource := range must(discovery.GroupVersionResources(listable)) {
		for _, o := range must(client.Resource(resource).List(ctx, metav1.ListOptions{})).Items {
			key, owner := path.Join(resource.Resource, o.GetNamespace(), o.GetName()), metav1.GetControllerOf(&o)
			switch {
			case ofMachines.MatchString(key), o.GetKind() == "Pod" && owner != nil && (owner.Kind == "Node" || owner.Kind == "DaemonSet"):
			case o.GetKind() == "EndpointSlice":
				all[key] = o.GetUID()
			case o.GetNamespace() != "default" || o.GetName() == "kube-root-ca.crt":
				all[key] = []any{o.GetUID(), o.GetGeneration()}
			default:
				unstructured.RemoveNestedField(o.Object, "spec", "nodeName")
				all[key] = []any{o.GetUID(), o.GetGeneration(), o.GetLabels(), o.Object["spec"], o.Object["data"]}
			}
		}
	}
	return all
}
