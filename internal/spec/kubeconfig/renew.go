package kubeconfig

import (
	"bytes"
	"context"
	"fmt"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

// HasAdminOf reports whether conf has admin credentials for the same cluster as e. It looks for a
// user and a cluster named e.Name, and checks that the cluster has e's CA.
func HasAdminOf(conf []byte, e Entry) bool {
	c, err := clientcmd.Load(conf)
	return err == nil && c.AuthInfos[e.Name] != nil && c.Clusters[e.Name] != nil && bytes.Equal(c.Clusters[e.Name].CertificateAuthorityData, e.CA)
}

// UpdateUser replaces e's user in the file at path. It does not change contexts, their namespaces
// or current-context. Like Merge, it may return a warning even if it fails.
func UpdateUser(ctx context.Context, path string, e Entry) (warning string, err error) {
	warning, err = change(ctx, path, func(old []byte) ([]byte, error) {
		return edit(old, func(c *api.Config) { c.AuthInfos[e.Name] = e.user() })
	})
	if err != nil {
		return warning, fmt.Errorf("updating user %s in kubeconfig %s: %w", e.Name, path, err)
	}
	return warning, nil
}
