package clusterconfig

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// maxSkew is the number of minor versions by which a kubelet may lag behind the API server.
const maxSkew = 3

// CheckSkew checks a kubelet and an API server version against the Kubernetes version skew policy.
func CheckSkew(kubelet, apiserver string) error {
	k, err := version.ParseSemantic(kubelet)
	if err != nil {
		return fmt.Errorf("invalid Kubernetes version: %w", err)
	}
	a, err := version.ParseSemantic(apiserver)
	if err != nil {
		return fmt.Errorf("invalid Kubernetes version: %w", err)
	}
	switch {
	case a.LessThan(k):
		return fmt.Errorf("kubelet %s is newer than the cluster version %s", kubelet, apiserver)
	case a.Major() != k.Major() || a.Minor() > k.Minor()+maxSkew:
		return fmt.Errorf("kubelet %s is more than %d minor versions older than the cluster version %s", kubelet, maxSkew, apiserver)
	}
	return nil
}

// kubeletVersion returns a node's kubelet version, or "" if it is the cluster's version.
func kubeletVersion(spec v1alpha1.Node, role nodespec.Role, c *Cluster, field string, o Options, p *problems) string {
	if spec.KubernetesVersion == "" {
		return ""
	}
	own := checkedVersion(spec.KubernetesVersion, field, o, p)
	switch {
	case own == "" || own == c.KubernetesVersion:
		return ""
	case c.KubernetesVersion == "":
		p.add(field, "set the top-level kubernetesVersion too", "cannot check the version skew because the cluster sets only an image")
	case role == nodespec.RoleControlPlane:
		p.add(field, "set older versions on workers only", "control plane nodes must run the cluster version %s, not %s", c.KubernetesVersion, own)
	default:
		if err := CheckSkew(own, c.KubernetesVersion); err != nil {
			p.add(field, "", "%v", err)
		}
	}
	return own
}
