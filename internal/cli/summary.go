package cli

import (
	"fmt"
	"os/exec"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// countNodes returns the number of Kubernetes nodes, which excludes the load balancer.
func countNodes(machines []cluster.NodeInfo) int {
	n := 0
	for _, m := range machines {
		if m.Role != string(nodespec.RoleLoadBalancer) {
			n++
		}
	}
	return n
}

// advice returns a suggested command for listing the nodes of a new cluster. The command uses the
// host's kubectl if one is installed. The kubeconfig parameter is the value of --kubeconfig, or ""
// for the default file.
func advice(s *cluster.Summary, kubeconfig string) string {
	if _, err := exec.LookPath("kubectl"); err != nil {
		if host := naming.HostOf(s.Context); host != "" {
			return fmt.Sprintf("kluster kubectl --host-context %s --cluster %s -- get nodes", shellescape.Quote(host), s.Name)
		}
		return fmt.Sprintf("kluster kubectl --cluster %s -- get nodes", s.Name)
	}
	if kubeconfig == "" {
		return fmt.Sprintf("kubectl --context %s get nodes", s.Context)
	}
	return fmt.Sprintf("kubectl --kubeconfig %s --context %s get nodes", shellescape.Quote(kubeconfig), s.Context)
}
