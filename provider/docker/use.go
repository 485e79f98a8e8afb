package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/container"

	"github.com/kluster-project/kluster/provider"
)

// Use implements provider.Meter. It requests one-shot stats, because Docker would otherwise wait
// for a second sample.
func (p *Provider) Use(ctx context.Context, id string) (provider.Use, error) {
	resp, err := p.api.ContainerStatsOneShot(ctx, id)
	if err != nil {
		return provider.Use{}, fmt.Errorf("getting resource usage of node %q: %w", p.nodeName(ctx, id), explain(err))
	}
	defer resp.Body.Close()
	var stats container.StatsResponse
	if err := json.NewDecoder(resp.Body).Decode(&stats); err != nil {
		return provider.Use{}, fmt.Errorf("getting resource usage of node %q: %w", p.nodeName(ctx, id), err)
	}
	return useOf(stats, time.Now()), nil
}

// useOf converts Docker's stats to a provider.Use. A stopped container's stats have no timestamp.
func useOf(stats container.StatsResponse, now time.Time) provider.Use {
	if stats.Read.IsZero() {
		return provider.Use{}
	}
	memory := stats.MemoryStats
	// The key for inactive page cache differs between cgroup v2 and v1.
	cached, ok := memory.Stats["inactive_file"]
	if v1, is := memory.Stats["total_inactive_file"]; is || !ok {
		cached = v1
	}
	return provider.Use{
		At: now, CPU: time.Duration(stats.CPUStats.CPUUsage.TotalUsage), //nolint:gosec // 292 years
		Memory:      int64(memory.Usage - min(cached, memory.Usage)), //nolint:gosec // bytes of memory
		MemoryLimit: int64(min(memory.Limit, 1<<62)),                 //nolint:gosec // the same
	}
}
