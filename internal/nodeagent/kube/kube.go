// Package kube tells the services of a node what the API says.
package kube

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/wait"
)

// poll is how often is looked for a kubeconfig.
const poll = 100 * time.Millisecond

// groups are those that a node's services read. client-go's scheme has every group, which
// makes kluster-node larger and each of its starts slower.
var groups = runtime.NewSchemeBuilder(corev1.AddToScheme, networkingv1.AddToScheme)

// Client makes a client of a group of the API. It waits for the kubeconfig, which the
// bootstrap of the node writes, and for the certificates that it names. Its only error is
// ctx's.
func Client(ctx context.Context, kubeconfig string, version schema.GroupVersion, log *slog.Logger) (*rest.RESTClient, error) {
	told := ""
	for pace := wait.Every(poll); ; {
		client, err := newClient(kubeconfig, version)
		if err == nil {
			return client, nil
		}
		if err.Error() != told {
			log.Info("waiting for credentials of the API", "reason", err)
			told = err.Error()
		}
		if !pace.For(ctx) {
			return nil, ctx.Err()
		}
	}
}

func newClient(kubeconfig string, version schema.GroupVersion) (*rest.RESTClient, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", kubeconfig, err)
	}
	scheme := runtime.NewScheme()
	if err := groups.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering the types of the API: %w", err)
	}
	config.GroupVersion, config.APIPath = &version, "/apis"
	if version.Group == "" {
		config.APIPath = "/api"
	}
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	config.ContentType = runtime.ContentTypeProtobuf
	config.UserAgent = "kluster-node"
	return rest.RESTClientFor(config)
}
