package clusterconfig

import (
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// maxSkew is the number of minor versions by which a kubelet may lag behind the API server.
const maxSkew = 3

// CheckSkew checks a kubelet and an API server version against the Kubernetes version skew policy.
func CheckSkew(kubelet, apiserver string) error {
	k, a := kubeversion.Normalize(kubelet), kubeversion.Normalize(apiserver)
	switch {
	case !semver.IsValid(k) || !semver.IsValid(a):
		return fmt.Errorf("invalid Kubernetes version: cannot compare kubelet %q with cluster version %q", kubelet, apiserver)
	case semver.Compare(k, a) > 0:
		return fmt.Errorf("kubelet %s is newer than the cluster version %s", kubelet, apiserver)
	case semver.Major(k) != semver.Major(a) || minor(a) > minor(k)+maxSkew:
		return fmt.Errorf("kubelet %s is more than %d minor versions older than the cluster version %s", kubelet, maxSkew, apiserver)
	}
	return nil
}

// minor returns the minor number of a valid version, such as 36 for "v1.36.3".
func minor(version string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(semver.MajorMinor(version), semver.Major(version)+"."))
	return n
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
		p.add(field, "set the top-level kubernetesVersion too", "cannot check the version skew: the cluster's Kubernetes version is not set")
	case role == nodespec.RoleControlPlane:
		p.add(field, "set older versions on workers only", "control plane nodes must run the cluster version %s, not %s", c.KubernetesVersion, own)
	default:
		if err := CheckSkew(own, c.KubernetesVersion); err != nil {
			p.add(field, "", "%v", err)
		}
	}
	return own
}
