package create

import (
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/hostport"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// restorePorts adds the host ports that were added to the snapshot's cluster. A port that fails, as when its
// number is taken, leaves the cluster not ready.
func (c *creation) restorePorts(ctx context.Context) error {
	from, name := c.opt.From, c.batch.Cfg.Name
	if from == nil {
		return nil
	}
	for _, saved := range from.Setup.Ports {
		var port clusterconfig.ServicePort
		port.Protocol = "TCP"
		port.ContainerPort = saved.Port
		port.Service.Namespace, port.Service.Name, _ = strings.Cut(saved.Service, "/")
		if name == from.Content.Cluster { // a fork gets a free one
			port.HostPort = saved.HostPort
		}
		added, err := hostport.Add(ctx, c.batch.Env, name, []clusterconfig.ServicePort{port})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			c.outcome.NotReady = append(c.outcome.NotReady, ready.Problem{
				Kind: ready.KindServices, Subject: saved.Service,
				Reason: fmt.Sprintf("cannot restore host port %d: %v", saved.HostPort, err),
				Hints:  []string{"add another one: kluster port add --cluster " + name},
			})
		}
		for _, p := range added {
			c.batch.Note(fmt.Sprintf("the snapshot's host port %d listens on %s", saved.HostPort, p.Name()))
		}
	}
	return nil
}
