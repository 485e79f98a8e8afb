package kluster

import (
	"context"

	"github.com/kluster-project/kluster/internal/ops/logs"
)

// ExportLogs writes the logs of all nodes and pods, and the API objects, to a directory that must be
// empty or not exist. It works even if the API server is down.
func (c *Cluster) ExportLogs(ctx context.Context, dir string) error {
	_, err := logs.Export(ctx, c.engine.env, logs.ExportOptions{Cluster: c.name, Dir: dir})
	return markNotFound(err)
}
