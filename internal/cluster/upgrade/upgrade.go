package upgrade

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
)

// Options say which version of Kubernetes a cluster gets.
type Options struct {
	Cluster string
	To      string // "v1.37.3"
	// Force also deletes pods that nothing brings back.
	Force bool
	// Timeout bounds the upgrade of each node.
	Timeout time.Duration
}

// Upgraded is what became of one node.
type Upgraded struct {
	Node     string  `json:"node"`
	From     string  `json:"from"` // "v1.36.8"
	To       string  `json:"to"`
	Upgraded bool    `json:"upgraded"` // false where it had that already
	Seconds  float64 `json:"seconds"`
}

// Upgrade gives all nodes of a cluster another version, control planes first. If the first of
// these fails it gets back what it had. From then on an upgrade that fails or is killed goes on
// when it is called again. It says what became of each node also when there is an error.
func (m *Manager) Upgrade(ctx context.Context, opt Options) ([]Upgraded, error) {
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	nodes, err := m.nodes(ctx, &opt)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(nodes, (*node).due) {
		// Before the lock: an image may have to be built, and others can work meanwhile.
		parts, err := m.collect(ctx, opt, nodes[0])
		if err != nil {
			return nil, fmt.Errorf("getting Kubernetes %s: %w; nothing was changed", opt.To, err)
		}
		defer parts.close()
		var unlock func()
		if ctx, unlock, err = m.Lock(ctx, cluster.UpgradeWork, opt.Cluster, machines); err != nil {
			return nil, err
		}
		defer unlock()
		if nodes, err = m.nodes(ctx, &opt); err != nil { // which may have changed
			return nil, err
		}
		if err := parts.bring(ctx, nodes); err != nil {
			return nil, fmt.Errorf("%w; all nodes run as before", err)
		}
	}
	var done []Upgraded
	for _, n := range nodes {
		began := time.Now()
		result := Upgraded{Node: n.Machine.Name, From: n.from, To: opt.To, Upgraded: n.due()}
		if !result.Upgraded {
			m.Reporter.Note("%s has %s already", n.Machine.Name, opt.To)
			if err := n.Release(ctx); err != nil {
				return done, fmt.Errorf("node %s: %w", n.Machine.Name, err)
			}
		} else if err := n.run(ctx); err != nil {
			return done, err
		}
		result.Seconds = time.Since(began).Seconds()
		done = append(done, result)
	}
	return done, nil
}
