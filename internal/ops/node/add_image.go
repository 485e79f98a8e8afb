package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// runtimes returns the new nodes' runtimes. The defaults come from the configuration and the software of an
// existing node, because a swap may have changed both.
func (o AddOptions) runtimes(like nodespec.Node, installed nodespec.Manifest) clusterconfig.Node {
	inherited := cri.Versions(installed.ChosenVersions)
	if o.Image != "" { // the image has its own versions
		inherited = nil
	}
	runtimeText := cmp.Or(o.Runtime, cri.Text(like.Runtime, inherited))
	ociText := o.OCIRuntime
	if ociText == "" && cri.NameOf(runtimeText) == like.Runtime {
		ociText = cri.Text(like.OCIRuntime, inherited)
	}

	choice, _ := cri.Parse(runtimeText, ociText) // validate has accepted both
	return clusterconfig.Node{
		Runtime: choice.Name, OCIRuntime: cri.NameOf(ociText), Versions: choice.Versions,
		IsOCIChosen: o.OCIRuntime != "" || ociText != "" && like.IsOCIChosen,
	}
}

// ensureImage finds or builds a node image if none of the cluster's images has the requested
// runtimes. It ignores other problems, because the check step reports them later.
func ensureImage(ctx context.Context, env *cluster.Env, opt AddOptions, machines []cluster.Node) (string, error) {
	if err := hostcheck.KVM(ctx, env, cri.NameOf(opt.OCIRuntime)); err != nil {
		return "", err
	}
	controlPlane := slices.IndexFunc(machines, func(n cluster.Node) bool { return n.IsControlPlane() && n.State == provider.StateRunning })
	if opt.Image != "" || controlPlane < 0 {
		return opt.Image, nil
	}
	conf, confErr := machines[controlPlane].Config(ctx)
	installed, installedErr := imageparts.Manifest(ctx, machines[controlPlane])
	if confErr != nil || installedErr != nil {
		return "", nil
	}

	want := opt.runtimes(conf, installed)
	hasImage := slices.ContainsFunc(machines, func(n cluster.Node) bool { return nodeimages.NodeHas(n, want, installed.Kubernetes) })
	if choice, _ := want.Choice(); hasImage || choice.CheckOCI() != nil {
		return "", nil
	}
	if like := machines[controlPlane]; nodeimages.HasOwnImage(like) {
		err := fmt.Errorf("your node image %s lacks %s or Kubernetes %s", like.Image, want.RuntimeText(), installed.Kubernetes)
		build := fmt.Sprintf("kluster build node-image --kubernetes-version %s --runtime %s", installed.Kubernetes, want.RuntimeText())
		return "", cluster.PreconditionError(err, "pass --image with your own image, or with the stock one that this prints: %s", build)
	}

	spec := nodeimages.Options{Kubernetes: installed.Kubernetes, Runtimes: []string{want.RuntimeText()}, Extra: []string{want.OCIText()}}
	step := env.Reporter.Step("Preparing the node image", 0)
	ref, err := nodeimages.Find(ctx, env, spec, "", step)
	step.End(err)
	return ref, err
}
