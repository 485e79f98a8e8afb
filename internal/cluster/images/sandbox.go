package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// sandboxRepository is where the images of throw-away machines are tagged; the
// tags go when the run ends.
const sandboxRepository = "kluster/sandbox"

// Sandbox runs parts of an image build in throw-away machines of a provider.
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
		return cluster.UnfitError(errors.New("the engine does not see this machine's files, and a build needs them"),
			"use a node image that is made already: KLUSTER_IMAGES names a registry, kluster bundle load takes a file")
	}
	ref, err := s.load(ctx, r.Image)
	if err != nil {
		return fmt.Errorf("preparing a machine for %s: %w", r.Name, err)
	}
	labels := cluster.BuildLabels()
	spec := provider.NodeSpec{
		Name: fmt.Sprintf("kluster-build-%s-%d", r.Name, time.Now().UnixNano()), Image: ref, Labels: labels,
		Command: []string{"sleep", "infinity"}, System: r.System, Volumes: r.Volumes,
		NoNetwork: true, // nothing in it downloads
	}
	for host, path := range r.Mounts {
		spec.Mounts = append(spec.Mounts, provider.Mount{HostPath: host, Path: path, ReadOnly: true})
	}
	// Before the call: one that is interrupted may have made it all the same.
	defer func() { err = errors.Join(err, s.clean(ctx, labels, ref)) }()
	node, err := s.Provider.CreateNode(ctx, spec)
	if err != nil {
		return err
	}
	return s.runIn(ctx, node, r)
}

func (s Sandbox) load(ctx context.Context, img v1.Image) (string, error) {
	digest, err := img.ConfigName()
	if err != nil {
		return "", fmt.Errorf("naming its image: %w", err)
	}
	ref := sandboxRepository + ":" + digest.Hex[:12]
	return ref, s.Provider.Abilities().Images.LoadImage(ctx, ref, img, nil)
}

func (s Sandbox) runIn(ctx context.Context, node provider.Node, r build.SandboxRun) error {
	if err := s.Provider.StartNode(ctx, node.ID); err != nil {
		return err
	}
	if err := s.Provider.Exec(ctx, node.ID, provider.Command{Args: r.Args, Env: r.Env}); err != nil {
		return err
	}
	for path, w := range r.Outputs {
		if err := s.take(ctx, node, path, w); err != nil {
			return err
		}
	}
	return nil
}

func (s Sandbox) take(ctx context.Context, node provider.Node, path string, w io.Writer) error {
	out, err := s.Provider.CopyFrom(ctx, node.ID, path)
	if err != nil {
		return err
	}
	defer out.Close()
	if _, err := io.Copy(w, out); err != nil {
		return fmt.Errorf("reading %s of %s: %w", path, node.Name, err)
	}
	return nil
}

// clean removes the machine and its image's tag, also when ctx has ended. The tag stays while the
// machine of another build has the image; that build removes it.
func (s Sandbox) clean(ctx context.Context, sel provider.Selector, ref string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
	defer cancel()
	if err := s.Provider.Remove(ctx, sel); err != nil {
		return err
	}
	_ = s.Provider.Abilities().Images.RemoveImage(ctx, ref)
	return nil
}
