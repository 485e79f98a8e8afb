package clusters

import (
	"context"
	"errors"
)

// Sweep undoes and removes what killed commands left: faults, locks, helpers and half-written
// snapshots. Every command calls it first.
func (c *Clusters) Sweep(ctx context.Context) error {
	faults := c.UndoOverdue(ctx)
	_, locks := c.SweepLocks(ctx, "")
	return errors.Join(faults, locks, c.SweepHelpers(ctx))
}
