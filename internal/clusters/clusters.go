// Package clusters joins all that can be done with clusters in one value.
package clusters

import (
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/cluster/bundles"
	"github.com/kluster-project/kluster/internal/cluster/certs"
	"github.com/kluster-project/kluster/internal/cluster/change"
	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/create"
	"github.com/kluster-project/kluster/internal/cluster/faults"
	"github.com/kluster-project/kluster/internal/cluster/hostport"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/inspect"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/cluster/snapshots"
	"github.com/kluster-project/kluster/internal/cluster/suiteimages"
	"github.com/kluster-project/kluster/internal/cluster/upgrade"
	"github.com/kluster-project/kluster/provider"
)

// Each package calls its type Manager, and a struct embeds a name once.
type (
	addons     = addon.Manager
	archives   = bundles.Manager
	renewer    = certs.Manager
	cleaner    = clean.Manager
	creator    = create.Manager
	injector   = faults.Manager
	nodeImages = images.Manager
	inspector  = inspect.Manager
	loader     = load.Manager
	changer    = change.Manager
	hostPorts  = hostport.Manager
	registries = registry.Manager
	saver      = snapshots.Manager
	tests      = suiteimages.Manager
	upgrader   = upgrade.Manager
)

// Clusters has the methods of all packages below internal/cluster.
type Clusters struct {
	*cluster.Manager
	*addons
	*archives
	*renewer
	*cleaner
	*creator
	*injector
	*nodeImages
	*inspector
	*loader
	*changer
	*hostPorts
	*registries
	*saver
	*tests
	*upgrader
}

// New works on the clusters of one provider.
func New(p provider.Provider, o cluster.Options) *Clusters {
	return join(cluster.New(p, o))
}

func join(m *cluster.Manager) *Clusters {
	return &Clusters{
		m, addon.New(m), bundles.New(m), certs.New(m), clean.New(m), create.New(m), faults.New(m), images.New(m), inspect.New(m),
		load.New(m), change.New(m), hostport.New(m), registry.New(m), snapshots.New(m), suiteimages.New(m), upgrade.New(m),
	}
}
