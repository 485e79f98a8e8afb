package kubeconfig

import (
	"bytes"
	"context"
	"fmt"

	"go.yaml.in/yaml/v4"
	"k8s.io/client-go/tools/clientcmd"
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
	rendered, err := Render(e)
	if err != nil {
		return "", err
	}
	from, err := document(rendered)
	if err != nil {
		return "", err
	}
	warning, err = change(ctx, path, func(old []byte) ([]byte, error) {
		return edit(old, func(root *yaml.Node) error {
			users, err := sequence(root, "users")
			if err == nil {
				put(users, e.Name, field(from, "users").Content[0])
			}
			return err
		})
	})
	if err != nil {
		return warning, fmt.Errorf("updating user %s in kubeconfig %s: %w", e.Name, path, err)
	}
	return warning, nil
}
