package cli

import (
	"fmt"
	"os/exec"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/shell"
)

// countNodes leaves out the load balancer, which is a machine of the cluster
// but no node of Kubernetes.
func countNodes(machines []cluster.NodeInfo) int {
	n := 0
	for _, m := range machines {
		if m.Role != string(nodespec.RoleLoadBalancer) {
			n++
		}
	}
	return n
}

func nodesInWords(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}

// advice is a command that shows the nodes of a new cluster and works on this
// host: with its kubectl if it has one. kubeconfig is the file that was asked
// for, "" for the one that kubectl reads anyway.
func advice(s *cluster.Summary, kubeconfig string) string {
	if _, err := exec.LookPath("kubectl"); err != nil {
		if host := naming.HostOf(s.Context); host != "" {
			return fmt.Sprintf("kluster kubectl --host-context %s --cluster %s -- get nodes", shell.Quote(host), s.Name)
		}
		return fmt.Sprintf("kluster kubectl --cluster %s -- get nodes", s.Name)
	}
	if kubeconfig == "" {
		return fmt.Sprintf("kubectl --context %s get nodes", s.Context)
	}
	return fmt.Sprintf("kubectl --kubeconfig %s --context %s get nodes", shell.Quote(kubeconfig), s.Context)
}
