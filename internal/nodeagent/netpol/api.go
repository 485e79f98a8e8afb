package netpol

import (
	"context"
	"fmt"
	"log/slog"
	"sync"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/nodeagent/nft"
)

// Connect returns the Service for the named node, using the credentials in kubeconfig. It only
// fails if ctx is done.
func Connect(ctx context.Context, kubeconfig, name string, gate *Gate, log *slog.Logger) (*Service, error) {
	core, err := kube.Client(ctx, kubeconfig, corev1.SchemeGroupVersion, log)
	if err != nil {
		return nil, err
	}
	networking, err := kube.Client(ctx, kubeconfig, networkingv1.SchemeGroupVersion, log)
	if err != nil {
		return nil, err
	}
	watch := func(c *rest.RESTClient, resource string) cache.ListerWatcher {
		return cache.NewListWatchFromClient(c, resource, metav1.NamespaceAll, fields.Everything())
	}
	return &Service{
		Node: name, Policies: watch(networking, "networkpolicies"),
		Pods: watch(core, "pods"), Namespaces: watch(core, "namespaces"),
		Find: finder(core), Apply: nft.Apply, Gate: gate, Log: log,
		canReport: sync.OnceValue(func() bool { return acceptsReportRule(ctx) }),
	}, nil
}

// acceptsReportRule tries the rule in a table of its own, so that a kernel without the log modules
// still enforces policies.
func acceptsReportRule(ctx context.Context) bool {
	const trial = "table inet %[1]s-trial { chain trial { %[2]s; }; }\ndelete table inet %[1]s-trial\n"
	return nft.Apply(ctx, fmt.Sprintf(trial, Table, reportRule(Group{Direction: networkingv1.PolicyTypeIngress}))) == nil
}

// finder returns a function that gets a pod from the API server, bypassing caches.
func finder(core *rest.RESTClient) func(ctx context.Context, namespace, name string) (*corev1.Pod, error) {
	return func(ctx context.Context, namespace, name string) (*corev1.Pod, error) {
		pod := &corev1.Pod{}
		err := core.Get().Namespace(namespace).Resource("pods").Name(name).Do(ctx).Into(pod)
		switch {
		case apierrors.IsNotFound(err):
			return nil, nil
		case err != nil:
			return nil, err
		}
		kept, err := strip(pod)
		if err != nil {
			return nil, err
		}
		return kept.(*corev1.Pod), nil
	}
}
