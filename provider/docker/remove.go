package docker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/provider"
)

// removeTries is the maximum number of attempts that Remove makes. Several may be needed if
// Docker is already removing an object or is slow to release its file system.
const removeTries = 8

var errEmptySelector = errors.New("refusing an empty selector: it would match every Docker container, volume and network")

// object is a removable Docker container, volume or network.
type object struct {
	name   string // includes the kind, as in "volume x"
	remove func(ctx context.Context) error
}

// Remove implements provider.Provider.
func (p *Provider) Remove(ctx context.Context, sel provider.Selector) error {
	if len(sel) == 0 {
		return fmt.Errorf("removing nodes: %w", errEmptySelector)
	}
	err := wait.Backoff{Tries: removeTries, First: 50 * time.Millisecond, Longest: time.Second}.Retry(ctx, func() error {
		removed, err := p.removeOnce(ctx, sel)
		if err == nil && removed > 0 { // usually nothing is left, so check at once
			removed, err = p.removeOnce(ctx, sel)
		}
		if err == nil && removed > 0 {
			return errors.New("new objects keep appearing during removal")
		}
		return err
	})
	if err == nil || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("giving up after %d attempts: %w", removeTries, err)
}

// removeOnce removes all matching objects, one kind at a time, because volumes and networks stay in
// use until their nodes are gone.
func (p *Provider) removeOnce(ctx context.Context, sel provider.Selector) (removed int, err error) {
	for _, list := range p.kinds() {
		objects, err := list(ctx, sel)
		if err != nil {
			return removed, err
		}
		removed += len(objects)
		if err := removeAll(ctx, objects); err != nil {
			return removed, err
		}
	}
	return removed, nil
}

// removeAll removes objects concurrently and returns all errors joined.
func removeAll(ctx context.Context, objects []object) error {
	errs := make([]error, len(objects))
	var group errgroup.Group
	group.SetLimit(parallel)
	for i, o := range objects {
		group.Go(func() error {
			if err := o.remove(ctx); err != nil && !errdefs.IsNotFound(err) {
				errs[i] = fmt.Errorf("removing %s: %w", o.name, explain(err))
			}
			return nil
		})
	}
	_ = group.Wait()
	return errors.Join(errs...)
}

// Leftovers implements provider.Provider.
func (p *Provider) Leftovers(ctx context.Context, sel provider.Selector) ([]string, error) {
	if len(sel) == 0 {
		return nil, fmt.Errorf("listing leftover resources: %w", errEmptySelector)
	}
	var names []string
	for _, list := range p.kinds() {
		objects, err := list(ctx, sel)
		if err != nil {
			return nil, err
		}
		for _, o := range objects {
			names = append(names, o.name)
		}
	}
	return names, nil
}

type lister func(ctx context.Context, sel provider.Selector) ([]object, error)

// kinds returns the functions that list each kind of object, in removal order.
func (p *Provider) kinds() []lister {
	return []lister{p.nodeObjects, p.volumeObjects, p.networkObjects}
}

func (p *Provider) nodeObjects(ctx context.Context, sel provider.Selector) ([]object, error) {
	list, err := p.api.ContainerList(ctx, container.ListOptions{All: true, Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing nodes: %w", explain(err))
	}
	var objects []object
	for _, c := range list {
		objects = append(objects, object{"node " + containerName(c), func(ctx context.Context) error {
			return p.api.ContainerRemove(ctx, c.ID, container.RemoveOptions{Force: true, RemoveVolumes: true})
		}})
	}
	return objects, nil
}

// containerName returns a container's name, or its ID if it has lost its name during removal.
func containerName(c container.Summary) string {
	if len(c.Names) == 0 {
		return c.ID
	}
	return c.Names[0][1:]
}

func (p *Provider) volumeObjects(ctx context.Context, sel provider.Selector) ([]object, error) {
	list, err := p.Volumes(ctx, sel)
	var objects []object
	for _, v := range list {
		objects = append(objects, object{"volume " + v.Name, func(ctx context.Context) error {
			return p.api.VolumeRemove(ctx, v.Name, true)
		}})
	}
	return objects, err
}

func (p *Provider) networkObjects(ctx context.Context, sel provider.Selector) ([]object, error) {
	list, err := p.Networks(ctx, sel)
	var objects []object
	for _, n := range list {
		objects = append(objects, object{"network " + n.Name, func(ctx context.Context) error {
			return p.removeNetwork(ctx, n.ID, n.Name)
		}})
	}
	return objects, err
}

// removeNetwork disconnects any remaining containers and then removes the network. Running
// containers would block the removal. Stopped containers would not, but they could never start
// again if they stayed attached.
func (p *Provider) removeNetwork(ctx context.Context, id, name string) error {
	attached, err := p.api.ContainerList(ctx, container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("network", id), filters.Arg("network", name))})
	if err != nil {
		return err
	}
	for _, c := range attached {
		if c.NetworkSettings == nil {
			continue
		}
		on := c.NetworkSettings.Networks
		if end := on[name]; end != nil && end.NetworkID != "" && end.NetworkID != id {
			continue // another network of the same name
		}
		// If this was the container's only network, attach it to the default bridge so that it can
		// still start. Ignore errors: NetworkRemove fails below if the network is still in use.
		if len(on) == 1 {
			_ = p.api.NetworkConnect(ctx, network.NetworkBridge, c.ID, nil)
		}
		_ = p.api.NetworkDisconnect(ctx, id, c.ID, true)
	}
	return p.api.NetworkRemove(ctx, id)
}
