package cluster

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/provider"
)

// KubeadmCerts is a regular expression that matches the files kubeadm rewrites when it renews
// certificates.
const KubeadmCerts = `/etc/kubernetes/(admin|super-admin|controller-manager|scheduler)\.conf|` +
	`/etc/kubernetes/pki/(apiserver[a-z-]*|front-proxy-client|etcd/(server|peer|healthcheck-client))\.(crt|key)`

// MountedAt returns the first mount point in a running node that matches paths, or "". Commands use
// it to avoid overwriting a file that the user mounted.
func (env *Env) MountedAt(ctx context.Context, n provider.Node, paths *regexp.Regexp) (string, error) {
	var out strings.Builder
	if err := env.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"findmnt", "-rno", "TARGET"}, Stdout: &out}); err != nil {
		return "", fmt.Errorf("listing the mounts of node %s: %w", n.Name, err)
	}
	mounts := strings.Fields(out.String())
	if i := slices.IndexFunc(mounts, paths.MatchString); i >= 0 {
		return mounts[i], nil
	}
	return "", nil
}
