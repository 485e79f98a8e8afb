package clusterconfig

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// maxHostName is the maximum hostname length in Linux and Kubernetes.
const maxHostName = 63

// checkName validates the cluster name. It must run after the nodes are named, because the longest
// node name must be a valid hostname.
func checkName(c *Cluster, p *problems) {
	if !namePattern.MatchString(c.Name) {
		p.add("name", nameHint(c.Name), "%q is not a valid cluster name: must consist of lowercase letters, digits, \"-\" and \".\", and each dot-separated part must start and end with a letter or digit", shorten(c.Name))
		return
	}
	longest := len(c.Naming.Node("", nodespec.RoleControlPlane, 1))
	for _, n := range c.Nodes {
		longest = max(longest, len(n.Name)-len(c.Name))
	}
	if limit := maxHostName - longest; len(c.Name) > limit {
		p.add("name", "node names are limited to "+strconv.Itoa(maxHostName)+" characters", "must be at most %d characters for this cluster, not %d", limit, len(c.Name))
	}
}

var (
	// namePattern is kind's pattern for cluster names, restricted to valid hostnames.
	namePattern = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
	notInName   = regexp.MustCompile(`[^a-z0-9]+`)
)

// nameHint suggests the closest valid name.
func nameHint(name string) string {
	fixed := strings.Trim(notInName.ReplaceAllString(strings.ToLower(name), "-"), "-")
	if len(validation.IsDNS1123Label(fixed)) > 0 {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", fixed)
}
