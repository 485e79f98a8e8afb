package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/kube/apicall"
)

func readyz(ctx context.Context, client *http.Client, server string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return fmt.Errorf("requesting /readyz: %w", err)
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		return fmt.Errorf("reading the /readyz response: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("/readyz returned %s", resp.Status)
	}
	return nil
}

// RESTConfig returns the client configuration for the kubeconfig of a kluster cluster. It has no
// rate limit, and bypasses the host's HTTP proxy, which is meant for external traffic.
func RESTConfig(conf []byte) (*rest.Config, error) {
	rc, err := clientcmd.RESTConfigFromKubeConfig(conf)
	if err != nil {
		return nil, fmt.Errorf("reading the admin kubeconfig: %w", err)
	}
	rc.QPS, rc.Proxy = -1, http.ProxyURL(nil)
	return rc, nil
}

// clientsOf returns clients for a kubeconfig. Like a user's clients, they connect through the load
// balancer.
func clientsOf(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
	rc, err := RESTConfig(conf)
	if err != nil {
		return nil, nil, err
	}
	rc.QPS, rc.Burst = 50, 100            // callers poll frequently
	rc.WarningHandler = rest.NoWarnings{} // deprecation warnings are of no use to the user here
	rc.Wrap(apicall.TracedTransport)
	client, err := kubernetes.NewForConfig(rc)
	if err != nil {
		return nil, nil, fmt.Errorf("creating a Kubernetes client: %w", err)
	}
	other, err := dynamic.NewForConfig(rc)
	if err != nil {
		return nil, nil, fmt.Errorf("creating a Kubernetes client: %w", err)
	}
	return client, other, nil
}
