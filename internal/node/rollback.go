package node

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

const rollbackTimeout = 3 * time.Minute

// rollback configures how Add and Remove roll back.
var rollback = steps.Back{Title: "Rolling back", Time: rollbackTimeout, Untouched: "nothing was changed", Undone: "the changes were rolled back"}

// evenNote returns a warning for an even number of control planes, or "". It is not an error,
// because scaling and replacing a broken node both pass through an even count.
func evenNote(name string, controlPlanes int) string {
	if controlPlanes%2 != 0 {
		return ""
	}
	return fmt.Sprintf("%d control planes tolerate no more failures than %d; add another with: kluster node add --role control-plane --cluster %s",
		controlPlanes, controlPlanes-1, name)
}

// syncAPIServers configures the given machines to route API traffic to the control planes in the
// same list.
func syncAPIServers(ctx context.Context, env *cluster.Env, machines []provider.Node) error {
	members, err := env.Members(ctx, machines)
	if err != nil {
		return err
	}
	return env.SetAPIServers(ctx, members, cluster.Balancers(machines), cluster.APIServersOf(members))
}
