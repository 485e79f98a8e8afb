package ha_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/docker/docker/api/types/container"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// crash kills a container's init process directly, bypassing the container engine. Unlike
// Engine.Kill, this triggers the container's restart policy. It needs a helper container that can
// see the host's processes.
func crash(ctx context.Context, e *harness.Engine, name string) (err error) {
	victim, err := e.API.ContainerInspect(ctx, name)
	if err != nil {
		return err
	}
	killer, err := e.API.ContainerCreate(ctx, &container.Config{
		Image: victim.Config.Image, Entrypoint: []string{"sh", "-c", fmt.Sprintf("kill -KILL %d", victim.State.Pid)},
	}, &container.HostConfig{PidMode: "host", NetworkMode: "none", SecurityOpt: []string{"apparmor=unconfined"}}, nil, nil, harness.Name("killer"))
	if err != nil {
		return err
	}
	defer func() {
		remove := e.API.ContainerRemove(context.WithoutCancel(ctx), killer.ID, container.RemoveOptions{Force: true})
		err = errors.Join(err, remove)
	}()
	ended, failed := e.API.ContainerWait(ctx, killer.ID, container.WaitConditionNextExit)
	if err := e.API.ContainerStart(ctx, killer.ID, container.StartOptions{}); err != nil {
		return err
	}
	select {
	case r := <-ended:
		if r.StatusCode != 0 {
			return fmt.Errorf("killing process %d of %s: exit code %d", victim.State.Pid, name, r.StatusCode)
		}
		return nil
	case err := <-failed:
		return err
	}
}
