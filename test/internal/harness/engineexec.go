package harness

import (
	"bytes"
	"context"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"
)

// Exec runs a command in a container, bypassing kluster.
func (e *Engine) Exec(ctx context.Context, name string, cmd ...string) (Result, error) {
	began := time.Now()
	r := Result{Args: append([]string{name + ":"}, cmd...), Code: -1}
	created, err := e.API.ContainerExecCreate(ctx, name, container.ExecOptions{Cmd: cmd, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return r, err
	}
	conn, err := e.API.ContainerExecAttach(ctx, created.ID, container.ExecAttachOptions{})
	if err != nil {
		return r, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	var stdout, stderr bytes.Buffer
	if _, err := stdcopy.StdCopy(&stdout, &stderr, conn.Reader); err != nil && ctx.Err() == nil {
		return r, err
	}
	r.Stdout, r.Stderr, r.Took = stdout.String(), stderr.String(), time.Since(began)
	ended, err := e.API.ContainerExecInspect(ctx, created.ID)
	if err != nil {
		return r, err
	}
	r.Code = ended.ExitCode
	return r, nil
}
