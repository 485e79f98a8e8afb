package cluster

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// KubeadmCerts is a regular expression that matches the files kubeadm rewrites when it renews
// certificates.
const KubeadmCerts = `/etc/kubernetes/(admin|super-admin|controller-manager|scheduler)\.conf|` +
	`/etc/kubernetes/pki/(apiserver[a-z-]*|front-proxy-client|etcd/(server|peer|healthcheck-client))\.(crt|key)`

// MountedAt returns the first mount point in a running node that matches the regular expression, or
// "" if none matches. Commands call MountedAt to avoid overwriting a file that the user mounted.
func (n Node) MountedAt(ctx context.Context, paths *regexp.Regexp) (string, error) {
	out, err := n.Output(ctx, "findmnt", "-rno", "TARGET")
	if err != nil {
		return "", fmt.Errorf("listing the mounts of node %s: %w", n.Name, err)
	}
	at, _ := xslices.Find(strings.Fields(out), paths.MatchString)
	return at, nil
}

// Within reports whether a path is equal to dir or inside it.
func Within(at, dir string) bool { return at == dir || strings.HasPrefix(at, dir+"/") }
