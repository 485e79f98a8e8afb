// Package inventory dumps a cluster's API objects for debugging: all objects as YAML, with Secret
// data redacted, and events and node conditions as tables.
package inventory

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/redact"
)

// API holds the clients for a cluster's API server.
type API struct {
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
}

// New creates the clients without contacting the cluster.
func New(cfg *rest.Config) (*API, error) {
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("creating Kubernetes client: %w", err)
	}
	objects, err := dynamic.NewForConfig(cfg)
	if err != nil {
		return nil, fmt.Errorf("creating Kubernetes client: %w", err)
	}
	return &API{client, objects}, nil
}

// Kind is a listable API resource.
type Kind struct {
	Resource schema.GroupVersionResource
	// Name is the group-qualified resource name, such as "pods" or "deployments.apps".
	Name string
}

// Kinds discovers the listable resources, including custom resources. Events are omitted, because
// EventTable formats them separately. On error, Kinds also returns the resources found so far.
func (a *API) Kinds(ctx context.Context) ([]Kind, error) {
	var kinds []Kind
	for _, path := range []string{"/api", "/apis"} {
		groups, err := a.discover(ctx, path)
		if apierrors.IsNotAcceptable(err) {
			return a.kindsByGroup(ctx)
		}
		if err != nil {
			return kinds, fmt.Errorf("discovering API resources at %s: %w", path, err)
		}
		for _, g := range groups {
			kinds = append(kinds, kindsOf(g)...)
		}
	}
	return kinds, nil
}

// aggregated is the media type that requests aggregated discovery, which returns all API groups in
// one response.
const aggregated = "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

// discover requests aggregated discovery. Unlike client-go, it does not fail for an unavailable group.
func (a *API) discover(ctx context.Context, path string) ([]apidiscoveryv2.APIGroupDiscovery, error) {
	data, err := a.Client.Discovery().RESTClient().Get().AbsPath(path).SetHeader("Accept", aggregated).Do(ctx).Raw()
	if err != nil {
		return nil, err
	}
	var list apidiscoveryv2.APIGroupDiscoveryList
	if err := json.Unmarshal(data, &list); err != nil {
		return nil, err
	}
	return list.Items, nil
}

// kindsByGroup is Kinds for Kubernetes before v1.30, which lacks that form of discovery.
func (a *API) kindsByGroup(ctx context.Context) ([]Kind, error) {
	lists, err := a.Client.Discovery().ServerPreferredResourcesWithContext(ctx)
	var kinds []Kind
	for _, list := range lists {
		gv, _ := schema.ParseGroupVersion(list.GroupVersion) // client-go formatted it
		version := apidiscoveryv2.APIVersionDiscovery{Version: gv.Version}
		for _, r := range list.APIResources {
			version.Resources = append(version.Resources, apidiscoveryv2.APIResourceDiscovery{Resource: r.Name, Verbs: r.Verbs})
		}
		group := apidiscoveryv2.APIGroupDiscovery{Versions: []apidiscoveryv2.APIVersionDiscovery{version}}
		group.Name = gv.Group
		kinds = append(kinds, kindsOf(group)...)
	}
	if err != nil {
		return kinds, fmt.Errorf("discovering API resources: %w", err)
	}
	return kinds, nil
}

// kindsOf returns the listable resources of a group, each in the server's preferred version.
func kindsOf(g apidiscoveryv2.APIGroupDiscovery) []Kind {
	var kinds []Kind
	seen := map[string]bool{"events": true} // events are exported as a table
	for _, v := range g.Versions {
		for _, r := range v.Resources {
			if !slices.Contains(r.Verbs, "list") || seen[r.Resource] {
				continue
			}
			seen[r.Resource] = true
			kinds = append(kinds, Kind{
				schema.GroupVersionResource{Group: g.Name, Version: v.Version, Resource: r.Resource},
				strings.TrimSuffix(r.Resource+"."+g.Name, "."),
			})
		}
	}
	return kinds
}

// MaxObjects limits the number of objects exported per resource.
const MaxObjects = 1000

// List returns a resource's objects in all namespaces. If the list is truncated, it returns both the
// objects and an error.
func (a *API) List(ctx context.Context, k Kind) ([]unstructured.Unstructured, error) {
	list, err := a.Dynamic.Resource(k.Resource).List(ctx, metav1.ListOptions{Limit: MaxObjects})
	if apierrors.IsNotFound(err) || apierrors.IsMethodNotSupported(err) {
		return nil, nil // the resource was removed or cannot be listed
	}
	if err != nil {
		return nil, err
	}
	if left := list.GetRemainingItemCount(); left != nil && *left > 0 {
		return list.Items, fmt.Errorf("%d objects omitted (the limit is %d)", *left, MaxObjects)
	}
	return list.Items, nil
}

// YAML redacts objects in place and returns them as a list, or nil if there are none.
func YAML(objects []unstructured.Unstructured) ([]byte, error) {
	if len(objects) == 0 {
		return nil, nil
	}
	for i := range objects {
		redact.Object(&objects[i])
	}
	list := unstructured.UnstructuredList{Items: objects}
	list.SetAPIVersion(objects[0].GetAPIVersion())
	list.SetKind(objects[0].GetKind() + "List")
	return yaml.Marshal(list.UnstructuredContent())
}
