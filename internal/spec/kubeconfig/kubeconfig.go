// Package kubeconfig renders kubeconfigs for clusters, and adds them to or removes them from the
// user's kubeconfig file. As with "kubectl config", an edit keeps the other entries, but not
// comments or unknown fields. The file is replaced atomically under the same lock that kubectl uses,
// and is never modified if it cannot be parsed.
package kubeconfig

import (
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// Entry is a kubeconfig cluster, user and context that share one name.
type Entry struct {
	Name   string // "kluster-NAME"
	Server string // "https://127.0.0.1:40123"
	// CA, ClientCertificate and ClientKey are PEM-encoded.
	CA, ClientCertificate, ClientKey []byte
	// Creation is the random ID that the cluster got when it was created, if known. It ensures that
	// deleting a cluster does not remove the entry of a newer cluster with the same name.
	Creation string
}

// mark is the context extension that stores Entry.Creation.
type mark struct {
	Creation string `json:"creation"`
}

const markName = "kluster.dev"

// Render returns a kubeconfig that contains only e.
func Render(e Entry) ([]byte, error) {
	c := api.NewConfig()
	e.addTo(c)
	b, err := clientcmd.Write(*c)
	if err != nil {
		return nil, fmt.Errorf("encoding kubeconfig %s: %w", e.Name, err)
	}
	return b, nil
}

// addTo makes e the current context of c. It replaces an entry with the same name.
func (e Entry) addTo(c *api.Config) {
	c.Clusters[e.Name] = &api.Cluster{Server: e.Server, CertificateAuthorityData: e.CA}
	c.AuthInfos[e.Name] = e.user()
	c.Contexts[e.Name] = &api.Context{Cluster: e.Name, AuthInfo: e.Name, Extensions: e.extensions()}
	if naming.HostOf(e.Name) != "" {
		c.Contexts[e.Name].Namespace = "default" // otherwise kubectl in a pod uses its service account's namespace
	}
	c.CurrentContext = e.Name
}

func (e Entry) user() *api.AuthInfo {
	return &api.AuthInfo{ClientCertificateData: e.ClientCertificate, ClientKeyData: e.ClientKey}
}

func (e Entry) extensions() map[string]runtime.Object {
	if e.Creation == "" {
		return nil
	}
	return map[string]runtime.Object{markName: &runtime.Unknown{Raw: encode.JSON(mark{e.Creation}), ContentType: runtime.ContentTypeJSON}}
}

// creationOf returns the unique cluster ID stored in a context, or "".
func creationOf(c *api.Context) string {
	var m mark
	if raw, ok := c.Extensions[markName].(*runtime.Unknown); !ok || json.Unmarshal(raw.Raw, &m) != nil {
		return "" // not written by kluster
	}
	return m.Creation
}

// Parse returns the entry for the current context of a kubeconfig, such as one from Render or
// kubeadm's admin.conf. The entry is named after the context.
func Parse(data []byte) (Entry, error) {
	c, err := clientcmd.Load(data)
	if err != nil {
		return Entry{}, fmt.Errorf("reading kubeconfig: %w", err)
	}
	ctx := c.Contexts[c.CurrentContext]
	if ctx == nil || c.Clusters[ctx.Cluster] == nil || c.AuthInfos[ctx.AuthInfo] == nil {
		return Entry{}, fmt.Errorf("reading kubeconfig: context %q does not refer to an existing cluster and user", c.CurrentContext)
	}
	cluster, user := c.Clusters[ctx.Cluster], c.AuthInfos[ctx.AuthInfo]
	return Entry{
		Name: c.CurrentContext, Server: cluster.Server, CA: cluster.CertificateAuthorityData,
		ClientCertificate: user.ClientCertificateData, ClientKey: user.ClientKeyData,
		Creation: creationOf(ctx),
	}, nil
}

// Rewrite returns a kubeconfig that contains only the current context of conf, with the given name
// and server. A typical conf is kubeadm's admin.conf.
func Rewrite(conf []byte, name, server string) ([]byte, error) {
	e, err := Parse(conf)
	if err != nil {
		return nil, err
	}
	e.Name, e.Server = name, server
	return Render(e)
}

// WithAlias returns conf with the current cluster's entry duplicated under the given name.
func WithAlias(conf []byte, name string) ([]byte, error) {
	c, err := clientcmd.Load(conf)
	if err != nil {
		return nil, fmt.Errorf("reading kubeconfig: %w", err)
	}
	if current := c.Contexts[c.CurrentContext]; current != nil {
		c.Clusters[name] = c.Clusters[current.Cluster]
	}
	return clientcmd.Write(*c)
}

// Mark returns a kubeconfig with only conf's current context, tagged with the cluster's unique ID.
func Mark(conf []byte, creation string) ([]byte, error) {
	e, err := Parse(conf)
	if err != nil {
		return nil, err
	}
	e.Creation = creation
	return Render(e)
}
