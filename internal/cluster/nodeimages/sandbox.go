package nodeimages

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// sandboxRepository is the image repository for temporary build containers. Each tag is removed
// when its build step ends.
const sandboxRepository = "kluster/sandbox"

// Sandbox runs steps of an image build in temporary containers.
type Sandbox struct{ Provider provider.Provider }

var _ build.Sandbox = Sandbox{}

// Run implements build.Sandbox.
func (s Sandbox) Run(ctx context.Context, r build.SandboxRun) (err error) {
	can := s.Provider.Abilities()
	if err := provider.Lacks(can.Images); err != nil {
		return err
	}
	s.Provider = can.Builder
	access, err := s.Provider.Access(ctx)
	if err != nil {
		return err
	}
	if len(r.Mounts) > 0 && !access.SeesFiles() {
		return cluster.PreconditionError(errors.New("cannot compile C components: the container engine cannot mount local files into the build container"),
			"allow downloads from upstream, set KLUSTER_IMAGES to a registry, or run: kluster bundle load FILE")
	}
	id := strings.ToLower(rand.Text())
	ref := sandboxRepository + ":" + id // unique, because concurrent builds may use the same image
	if err := can.Images.LoadImage(ctx, ref, r.Image, nil); err != nil {
		return fmt.Errorf("preparing a container for %s: %w", r.Name, err)
	}
	labels, release, err := clusterlock.HoldBuild(ctx, cluster.New(s.Provider, cluster.Options{}))
	if err != nil {
		return err
	}
	defer release()
	spec := provider.NodeSpec{
		Name: "kluster-build-" + r.Name + "-" + id[:8], Image: ref, Labels: labels,
		Command: []string{"sleep", "infinity"}, System: r.System, Volumes: slices.AppendSeq(slices.Clone(r.Volumes), maps.Keys(r.Inputs)),
		NoNetwork:  true,      // build steps download nothing
		StopSignal: "SIGKILL", // sleep ignores SIGTERM as PID 1, and Podman would wait 10 seconds
	}
	for host, path := range r.Mounts {
		spec.Mounts = append(spec.Mounts, provider.Mount{HostPath: host, Path: path, ReadOnly: true})
	}
	// Defer the cleanup first: an interrupted CreateNode may still create the container.
	defer func() { err = errors.Join(err, s.clean(ctx, labels, ref)) }()
	node, err := s.Provider.CreateNode(ctx, spec)
	if err != nil {
		return err
	}
	return s.runIn(ctx, node, r)
}

func (s Sandbox) runIn(ctx context.Context, node provider.Node, r build.SandboxRun) error {
	if err := s.Provider.StartNode(ctx, node.ID); err != nil {
		return err
	}
	for dir, write := range r.Inputs {
		if err := s.copyIn(ctx, node, dir, write); err != nil {
			return err
		}
	}
	if err := s.Provider.Exec(ctx, node.ID, provider.Command{Args: r.Args, Env: r.Env, Stdout: r.Stdout}); err != nil {
		return err
	}
	copyOut := s.copyOut
	if r.KeepOwners {
		copyOut = s.tarOut
	}
	for path, w := range r.Outputs {
		if err := copyOut(ctx, node, path, w); err != nil {
			return err
		}
	}
	return nil
}

func (s Sandbox) copyIn(ctx context.Context, node provider.Node, dir string, write func(io.Writer) error) error {
	r, w := io.Pipe()
	var writing sync.WaitGroup
	defer writing.Wait()
	defer r.Close()
	writing.Go(func() { w.CloseWithError(write(w)) })
	return s.Provider.CopyTo(ctx, node.ID, dir, r)
}

func (s Sandbox) copyOut(ctx context.Context, node provider.Node, path string, w io.Writer) error {
	out, err := s.Provider.CopyFrom(ctx, node.ID, path)
	if err != nil {
		return err
	}
	defer out.Close()
	if _, err := io.Copy(w, out); err != nil {
		return fmt.Errorf("reading %s from %s: %w", path, node.Name, err)
	}
	return nil
}

// tarOut is like copyOut, but runs tar in the container to reliably preserve file ownership.
func (s Sandbox) tarOut(ctx context.Context, node provider.Node, dir string, w io.Writer) error {
	return s.Provider.Exec(ctx, node.ID, provider.Command{Stdout: w, Args: []string{
		"tar", "--create", "--blocking-factor=128", "--sort=name", "--numeric-owner", "--xattrs", "--xattrs-include=security.capability",
		"--directory", path.Dir(dir), path.Base(dir),
	}})
}

// clean removes the container and its image tag, even if ctx is canceled.
func (s Sandbox) clean(ctx context.Context, sel provider.Selector, ref string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	if err := s.Provider.Remove(ctx, sel); err != nil {
		return err
	}
	_ = s.Provider.Abilities().Images.RemoveImage(ctx, ref)
	return nil
}
