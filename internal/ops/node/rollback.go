package node

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
)

const rollbackTimeout = 3 * time.Minute

// rollback configures how Add and Remove roll back.
var rollback = steps.Back{Title: "Rolling back", Time: rollbackTimeout, Untouched: "nothing was changed", Undone: "the changes were rolled back"}

// evenNote returns a warning if the number of control planes is even, and "" otherwise. An even
// number is allowed, because it occurs temporarily while scaling or replacing a broken node.
func evenNote(name string, controlPlanes int) string {
	if controlPlanes%2 != 0 {
		return ""
	}
	return fmt.Sprintf("%d control planes tolerate no more failures than %d; add another with: kluster node add --role control-plane --cluster %s",
		controlPlanes, controlPlanes-1, name)
}

// syncAPIServers points the nodes' API proxies and the load balancer at the control planes in the
// given list.
func syncAPIServers(ctx context.Context, machines []cluster.Node) error {
	members, err := apiservers.Members(ctx, machines)
	if err != nil {
		return err
	}
	return apiservers.Set(ctx, members, apiservers.Balancers(machines), apiservers.Backends(members))
}
