// Package kube provides lightweight Kubernetes API clients and watches for a node's services.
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

	"github.com/kluster-project/kluster/internal/base/wait"
)

// poll is how often Client checks for the kubeconfig.
const poll = 100 * time.Millisecond

// groups registers only the API groups that a node's services use. client-go's full scheme would
// make kluster-node larger and slower to start.
var groups = runtime.NewSchemeBuilder(corev1.AddToScheme, networkingv1.AddToScheme)

// Client returns a REST client for an API group. It waits for the node's bootstrap to write the
// kubeconfig and the certificates that it references. It only fails if ctx is done.
func Client(ctx context.Context, kubeconfig string, version schema.GroupVersion, log *slog.Logger) (*rest.RESTClient, error) {
	lastError := ""
	var client *rest.RESTClient
	err := wait.Poll(ctx, wait.Every(poll), func(context.Context) (_ bool, err error) {
		client, err = newClient(kubeconfig, version)
		if err != nil && err.Error() != lastError {
			log.Info("waiting for API credentials", "reason", err)
			lastError = err.Error()
		}
		return err == nil, nil
	})
	return client, err
}

func newClient(kubeconfig string, version schema.GroupVersion) (*rest.RESTClient, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", kubeconfig, err)
	}
	scheme := runtime.NewScheme()
	if err := groups.AddToScheme(scheme); err != nil {
		return nil, fmt.Errorf("registering API types: %w", err)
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
